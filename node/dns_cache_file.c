/* Connects net/dns/dns_known.h to a state file. */
#include "node/dns_cache_file.h"

#include "base/time.h"
#include "net/dns/dns_known.h"

#define SAVE_INTERVAL_MS 1000

static void save(struct dns_cache_file *dns)
{
    const uint64_t version = dns_known_version();
    struct buffer text;

    if (version == dns->saved_version)
        return;
    buffer_init(&text, 0);
    dns_known_export(&text);
    if (!text.failed) {
        state_file_save(dns->file, buffer_slice(&text));
        dns->saved_version = version;
    }
    buffer_deinit(&text);
}

static void on_timer(uv_timer_t *timer)
{
    save(timer->data);
}

void dns_cache_file_open(struct dns_cache_file *dns, uv_loop_t *loop, const char *data_dir)
{
    dns->file = state_file_open(loop, data_dir, DNS_CACHE_FILE_NAME, DNS_KNOWN_BYTES_MAX);
    if (dns->file == NULL)
        return;
    dns_known_import(state_file_content(dns->file), time_wall_ms());
    dns->saved_version = dns_known_version();
    uv_timer_init(loop, &dns->timer);
    dns->timer.data = dns;
    uv_timer_start(&dns->timer, on_timer, SAVE_INTERVAL_MS, SAVE_INTERVAL_MS);
    uv_unref((uv_handle_t *)&dns->timer);
}

void dns_cache_file_flush(struct dns_cache_file *dns)
{
    save(dns);
    state_file_flush(dns->file);
}

void dns_cache_file_close(struct dns_cache_file *dns)
{
    if (dns->file == NULL)
        return;
    save(dns);
    state_file_close(dns->file);
    dns->file = NULL;
    uv_close((uv_handle_t *)&dns->timer, NULL);
}
