/* Fuzzes the parsers of resolv.conf and hosts: they end, and every candidate name fits. */
#include "net/dns/dns_config.h"

#include "tests/fuzz/fuzz.h"

int LLVMFuzzerTestOneInput(const uint8_t *data, size_t size);

int LLVMFuzzerTestOneInput(const uint8_t *data, size_t size)
{
    char *bytes = exact_copy((const char *)data, size);
    struct slice text = slice_of(bytes, size);
    char name[DNS_NAME_SIZE];
    struct dns_config config;
    struct dns_record record;

    dns_config_parse(&config, text, "node.lan", NULL, NULL);
    for (unsigned i = 0; i < 32 && dns_config_candidate(&config, "app", i, name); i++)
        CHECK(strncmp(name, "app", 3) == 0 && strlen(name) <= 253);
    while (dns_config_next_host(&text, SLICE("app"), &record))
        CHECK(record.type == DNS_RECORD_A || record.type == DNS_RECORD_AAAA);
    free(bytes);
    return 0;
}
