/* Fuzzes the DNS response parser: it terminates, only moves forward, and returns names
 * that are valid in another query. */
#include "net/dns/dns_answer.h"

#include "tests/fuzz/fuzz.h"

int LLVMFuzzerTestOneInput(const uint8_t *data, size_t size);

int LLVMFuzzerTestOneInput(const uint8_t *data, size_t size)
{
    char *bytes = exact_copy((const char *)data, size);
    struct dns_answer answer;
    struct dns_record record;

    if (dns_answer_open(&answer, slice_of(bytes, size))) {
        size_t at = answer.at;
        enum dns_answer_step step;
        while ((step = dns_answer_next(&answer, &record)) != DNS_ANSWER_MALFORMED) {
            if (step == DNS_ANSWER_END) {
                if (answer.is_additional || !dns_answer_seek_additional(&answer))
                    break;
                continue;
            }
            CHECK(answer.at > at && answer.at <= size);
            at = answer.at;
            CHECK(record.ttl_s <= INT32_MAX);
            CHECK(memchr(record.target, '\0', sizeof record.target) != NULL);
            for (const char *c = record.target; *c != '\0'; c++)
                CHECK(*c != '/' && *c != ' ' && (unsigned char)*c < 0x80);
        }
    }
    free(bytes);
    return 0;
}
