/* The limits of docs/reference/configuration-limits.md: each is accepted at its number and
 * rejected one above, and the page has the same numbers as the code.
 * e2e/config_limits_test.sh serves traffic at the limits. */
#include "model/catalog/config_limits.h"

#include "model/review/catalog_check.h"
#include "node/balance/spill.h"
#include "node/control/config/write.h"
#include "node/control/discovery/discover.h"
#include "node/control/doctor/findings.h"
#include "node/control/keys/expiry.h"
#include "node/control/publish/file_cache.h"
#include "node/control/publish/tls_contexts.h"
#include "node/control/traffic/region.h"
#include "node/control/util/active_alerts.h"
#include "node/proxy/client_info/client_cert.h"
#include "node/runtime_config/router/pattern.h"
#include "node/steer/pick.h"
#include "pki/chain.h"
#include "pki/jwks.h"
#include "store/format.h"
#include "tests/unit/model/fixture.h"
#include "tests/unit/node/control/configured_fixture.h"

#include <openssl/pem.h>

#define HEAD(kind, name)         "---\n" GW "kind: " kind "\nmetadata: {name: " name "}\nspec: "
#define SPEC(kind)               HEAD(kind, "x")
#define METADATA                 GW "kind: Policy\nspec: {}\nmetadata: "
#define SERVICE                  "{endpoints: [{name: e, address: '10.0.0.1:80'}], "
#define REGION                   OBJECT("Region", "r#", "")
#define WEBHOOK                  OBJECT("Webhook", "w#", "url: 'http://127.0.0.1:9/#'")
#define LISTENER(name, ip, more) OBJECT("Listener", name "#", "bind: '" ip ":#'" more)
#define ROUTE(more)              OBJECT("Route", "r#", "match: {path: {exact: /#}}, respond: {}" more)
#define DNS_SERVICE              OBJECT("Service", "s#", "dns: [{name: n#.test, port: 80}]")
#define ANOMALY                  OBJECT("Policy", "watch", "anomaly: {}")
#define ED25519_KEY                                             \
    "{\"kty\": \"OKP\", \"crv\": \"Ed25519\", \"kid\": \"#\", " \
    "\"x\": \"11qYAYKxCrfVS_7TyWQHOg7hcvPapiMlrwIaaPcHURo\"}"

/* PCRE2's defaults. */
#define REGEX_COMPILED_MAX 65536
#define REGEX_NESTING_MAX  250

/* The input for a count N is `head`, N - `given` copies of `item`, and `tail`. */
struct limit_case {
    const char *row; /* on the page */
    size_t limit;
    const char *head, *item, *tail; /* '#' in `item` is its number, from 1 */
    size_t given;                   /* what `head` and `tail` contribute */
    uint64_t format;                /* 0: the newest */
};

static const struct limit_case cases[] = {
    {"Regions", 32, "", REGION, ""},
    {"Webhooks", 64, "", WEBHOOK, ""},
    {"names in the Services' `dns` lists", 10000, SPEC("Service") "{dns: [",
     "{name: n#.test, port: 80}, ", "]}"},
    {"Routes with `anomaly`", 10000, ANOMALY CLUSTER("defaults: {policies: [watch]}"),
     ROUTE(""), ""},
    {"items of a list or map", 100000, SPEC("Policy") "{addresses: {deny: [", "10.0.0.1, ",
     "]}}"},
    {"bytes in an object's name", 63, METADATA "{name: ", "a", "}"},
    {"labels of an object", 32, METADATA "{name: x, labels: {", "l#: v, ", "}}"},
    {"bytes in a label's name or value", 253, METADATA "{name: x, labels: {l: ", "a", "}}"},
    {"bytes in an object's annotations", 4096, METADATA "{name: x, annotations: {a: ", "a",
     "}}", 1},
    {"bytes in a host name", 253,
     SPEC("Route") "{respond: {}, match: {hosts: ["
                   "aaaaaaaaaaaaaaaaaaaaaaaaaaaaaaaaaaaaaaaaaaaaaaaaa."
                   "aaaaaaaaaaaaaaaaaaaaaaaaaaaaaaaaaaaaaaaaaaaaaaaaa."
                   "aaaaaaaaaaaaaaaaaaaaaaaaaaaaaaaaaaaaaaaaaaaaaaaaa."
                   "aaaaaaaaaaaaaaaaaaaaaaaaaaaaaaaaaaaaaaaaaaaaaaaaa.",
     "a", "]}}", 200},
    {"bytes in a header or cookie name", 256,
     SPEC("Policy") "{auth: {apiKey: {header: ", "a", "}}}"},
    {"bytes in a method", 32, SPEC("Route") "{respond: {}, match: {methods: [", "A", "]}}"},
    {"highest `N` in `${capture.N}`", 9,
     SPEC("Route") "{match: {path: {regex: '/(.)(.)(.)(.)(.)(.)(.)(.)(.)(.)'}}, "
                   "redirect: {path: '/",
     "${capture.#}", "'}}"},
    {"headers added to a request", 100, SPEC("Policy") "{headers: {request: {set: {",
     "h#: v, ", "}}}}"},
    {"headers added to a response", 100,
     OBJECT("Policy", "p", "headers: {response: {add: {a: v}}}")
         SPEC("Route") "{policies: [p], respond: {headers: {",
     "h#: v, ", "}}}", 1},
    {"bytes added to a request's headers", 32768,
     SPEC("Policy") "{headers: {request: {set: {h: ", "a", "}}}}", 5},
    {"bytes added to a response's headers", 32768,
     SPEC("Policy") "{headers: {response: {add: {h: ", "a", "}}}}", 5},
    {"bytes in a Consumer's `groups`", 32768, SPEC("Consumer") "{groups: [a, ", "b", "]}",
     2},
    {"steps of a breaker's `ramp`", 16, SPEC("Service") SERVICE "breaker: {ramp: {steps: [",
     "#%, ", "]}}}"},
    {"steps of the Cluster's `failover`", 8, SPEC("Cluster") "{failover: {steps: [", "#%, ",
     "]}}"},
    {"`dns.nameservers` of the Cluster", 13,
     SPEC("Cluster") "{dns: {zone: gw.test, nameservers: [", "ns#.test, ", "]}}"},
    {"`accessLog.headers`", 64, SPEC("Cluster") "{telemetry: {accessLog: {headers: [",
     "h#, ", "]}}}"},
    {"bytes in a name of `accessLog.headers`", 73,
     SPEC("Cluster") "{telemetry: {accessLog: {headers: [", "h", "]}}}"},
    {"bytes in `accessLog.file`", 4095,
     SPEC("Cluster") "{telemetry: {accessLog: {to: file, file: ", "/", "}}}"},
    {"bytes in a Jwks `issuer` that is used for discovery", 2000,
     SPEC("Jwks") "{issuer: 'https://a/", "a", "'}", 10},
    {"keys of a Jwks", 1000, SPEC("Jwks") "{issuer: i, keys: {inline: '{\"keys\": [",
     ED25519_KEY ", ", ED25519_KEY "]}'}}", 1},
    {"`hosts` of an `internal` Certificate", 32,
     SPEC("Certificate") "{internal: {}, hosts: [", "h#.test, ", "]}"},
    {"Listeners on a node, in format 6", 64, "", LISTENER("l", "127.0.0.1", ""), "", 0, 6},
    {"names in `dns` lists, in format 6", 1024, "", DNS_SERVICE, "", 0, 6},
    {"Routes with `anomaly`, in format 6", 512, "", ROUTE(", anomaly: {}"), "", 0, 6},
};

/* The rows that no resource file can exceed by itself. */
static const struct limit_case constants[] = {
    {"certificates in a chain", CHAIN_MAX},
    {"addresses of one name in a `dns` list", DISCOVER_ADDRESSES_MAX},
    {"Listeners of a node with SRV records", NODE_TABLE_PORTS},
    {"`entry.addresses` of one family in `gwd.yaml`", NODE_TABLE_ADDRESSES},
    {"nodes of a cluster", NODES_LIMIT},
    {"locality and priority tiers with gradual `spill`", SPILL_TIERS},
    {"conditions that the leader tracks for events", ACTIVE_ALERTS_MAX},
    {"expiring certificates of a node that cause events", EXPIRING_MAX},
    {"bytes in `x-forwarded-client-cert`", CLIENT_CERT_BYTES},
    {"region names that a node has seen since it started", HEALTH_STATE_REGIONS},
    {"bytes in a compiled regex", REGEX_COMPILED_MAX},
    {"nested parentheses in a regex", REGEX_NESTING_MAX},
    {"objects in a transaction", CHANGE_ITEMS_MAX},
    {"nodes that a file's YAML aliases and merges expand to", VALUE_ALIAS_NODE_MAX},
};

/* The rows in bytes. A number stands for a constant that is private to its file. */
static const struct limit_case sizes[] = {
    {"changed objects of a transaction, in stored form", WRITE_ENCODED_MAX},
    {"body of an admin API request", CONTROL_BODY_MAX},
    {"a resource file", 1u << 30},
    {"a file that a `{file}` value names", VALUE_DOCUMENT_MAX},
    {"a secret, including a `{sealed}` deny list", SECRET_MAX},
    {"a response body from a `nodeFile`", FILE_CACHE_FILE_MAX},
    {"a deny list from a `nodeFile`", FILE_CACHE_LIST_MAX},
    {"a CA bundle", TLS_CONTEXTS_FILE_MAX},
    {"the key set of a Jwks", 1u << 20},
    {"text that they expand to", 64u << 20},
};

#define COUNT(array) (sizeof(array) / sizeof *(array))

static struct diagnostics diagnostics; /* of the last apply */

static int reset(void **state)
{
    diagnostics_deinit(&diagnostics);
    diagnostics_init(&diagnostics);
    return unconfigure(state);
}

static void append_items(struct buffer *out, const char *item, size_t first, size_t last)
{
    for (size_t i = first; i <= last; i++)
        for (const char *at = item; *at != '\0'; at++)
            if (*at == '#')
                buffer_printf(out, "%zu", i);
            else
                buffer_append_byte(out, *at);
}

/* Checks the text as the leader does, and stores it if it is accepted. */
static bool apply(struct slice yaml, uint64_t format, bool is_restore)
{
    struct source source;
    struct change change;
    struct catalog after;
    size_t changed;

    if (control.visible == NULL)
        control.visible = catalog_version_new();
    struct catalog *stored = &control.visible->catalog;
    diagnostics_deinit(&diagnostics);
    diagnostics_init(&diagnostics);
    source_init(&source);
    change_init(&change);
    catalog_init(&after);
    change.is_restore = is_restore;
    if (source_add(&source, SLICE("test.yaml"), yaml, &diagnostics) &&
        source_decode(&source, &change, &diagnostics) &&
        change_validate(&change, stored, NULL, 0, 0, SLICE("test"), &after, &changed,
                        &diagnostics))
        config_limits_check(&after, &change, format, &diagnostics);
    for (size_t i = 0; !diagnostics_failed(&diagnostics) && i < change.count; i++) {
        const struct change_item *item = &change.items[i];
        item->resource->create_revision =
            item->stored != NULL ? item->stored->create_revision : stored->revision + 1;
        assert_true(catalog_put(stored, item->resource));
    }
    stored->revision++;
    assert_true(stored->is_indexed || catalog_index(stored));
    catalog_deinit(&after);
    change_deinit(&change);
    source_deinit(&source);
    return !diagnostics_failed(&diagnostics);
}

static bool apply_items(const char *item, size_t first, size_t last, uint64_t format,
                        bool is_restore)
{
    struct buffer text;

    buffer_init(&text, 0);
    append_items(&text, item, first, last);
    const bool is_accepted = apply(buffer_slice(&text), format, is_restore);
    buffer_deinit(&text);
    return is_accepted;
}

static bool apply_case(const struct limit_case *one, size_t count, uint64_t format)
{
    struct buffer text;

    reset(NULL);
    buffer_init(&text, 0);
    buffer_printf(&text, "%s", one->head);
    append_items(&text, one->item, 1, count - one->given);
    buffer_printf(&text, "%s\n", one->tail);
    const bool is_accepted = apply(buffer_slice(&text), format, false);
    buffer_deinit(&text);
    return is_accepted;
}

static bool mentions(struct slice text, size_t number)
{
    char digits[24];
    const size_t size = (size_t)snprintf(digits, sizeof digits, " %zu", number);

    for (size_t at; (at = slice_find(text, slice_of(digits, size))) != SIZE_MAX;) {
        text = slice_from(text, at + size);
        if (text.size == 0 || text.data[0] < '0' || text.data[0] > '9')
            return true;
    }
    return false;
}

static void each_limit_is_accepted_and_one_more_is_rejected_with_the_number(void **state)
{
    unsigned failures = 0;

    (void)state;
    for (const struct limit_case *one = cases; one < cases + COUNT(cases); one++) {
        const uint64_t format = one->format != 0 ? one->format : FORMAT_NEWEST;
        const char *wrong = NULL;
        if (!apply_case(one, one->limit, format))
            wrong = "rejected at the limit";
        else if (apply_case(one, one->limit + 1, format))
            wrong = "accepted above the limit";
        else if (!mentions(diagnostics_first(&diagnostics), one->limit))
            wrong = "the message lacks the limit";
        else if (one->format != 0 && !apply_case(one, one->limit + 1, FORMAT_NEWEST))
            wrong = "rejected in the newest format";
        if (wrong != NULL)
            print_message("%s: %s: %.*s\n", one->row, wrong,
                          SLICE_ARG(diagnostics_first(&diagnostics)));
        failures += wrong != NULL;
    }
    assert_int_equal(failures, 0);
}

static void assert_row(const char *page, const struct limit_case *one)
{
    char row[200];

    if (one->limit < 1000)
        snprintf(row, sizeof row, "\n| %s | %zu |", one->row, one->limit);
    else
        snprintf(row, sizeof row, "\n| %s | %zu,%03zu |", one->row, one->limit / 1000,
                 one->limit % 1000);
    if (strstr(page, row) == NULL)
        fail_msg("the page lacks the row:%s", row);
}

static void assert_size_row(const char *page, const struct limit_case *one)
{
    const unsigned unit = one->limit >= 1u << 30 ? 3 : one->limit >= 1u << 20 ? 2 : 1;
    char row[200];

    snprintf(row, sizeof row, "\n| %s | %zu %ciB |", one->row, one->limit >> 10 * unit,
             " KMG"[unit]);
    if (strstr(page, row) == NULL)
        fail_msg("the page lacks the row:%s", row);
}

static void the_page_has_exactly_these_limits(void **state)
{
    char *page = read_whole(GW_SOURCE "docs/reference/configuration-limits.md");
    size_t rows = 0;

    (void)state;
    assert_non_null(page);
    for (size_t i = 0; i < COUNT(cases); i++)
        assert_row(page, &cases[i]);
    for (size_t i = 0; i < COUNT(constants); i++)
        assert_row(page, &constants[i]);
    for (size_t i = 0; i < COUNT(sizes); i++)
        assert_size_row(page, &sizes[i]);
    for (const char *at = page; (at = strstr(at, "\n| ")) != NULL; at++)
        rows += strncmp(at, "\n| what |", 9) != 0 && strncmp(at, "\n| ---", 6) != 0;
    assert_int_equal(rows, COUNT(cases) + COUNT(constants) + COUNT(sizes));
    free(page);
}

/* A self-signed certificate is its own issuer, so copies of it form a chain. */
static void a_chain_has_at_most_ten_certificates(void **state)
{
    EVP_PKEY *key = EVP_EC_gen("P-256");
    X509 *certificate = X509_new();
    BIO *pem = BIO_new(BIO_s_mem());

    (void)state;
    X509_NAME_add_entry_by_txt(X509_get_subject_name(certificate), "CN", MBSTRING_ASC,
                               (const unsigned char *)"test", -1, -1, 0);
    X509_set_issuer_name(certificate, X509_get_subject_name(certificate));
    X509_gmtime_adj(X509_getm_notBefore(certificate), 0);
    X509_gmtime_adj(X509_getm_notAfter(certificate), 3600);
    X509_set_pubkey(certificate, key);
    assert_true(X509_sign(certificate, key, EVP_sha256()) > 0);
    for (size_t count = 1; count <= CHAIN_MAX + 1; count++) {
        struct chain chain = {{NULL}, 0};
        struct error err = ERROR_NONE;
        char *data;
        PEM_write_bio_X509(pem, certificate);
        const size_t size = (size_t)BIO_get_mem_data(pem, &data);
        if (chain_from_pem(slice_of(data, size), &chain, &err) == GW_OK)
            assert_int_equal(chain.count, count);
        assert_int_equal(mentions(slice_from_string(err.text), CHAIN_MAX),
                         count > CHAIN_MAX);
        chain_deinit(&chain);
    }
    BIO_free(pem);
    X509_free(certificate);
    EVP_PKEY_free(key);
}

/* Applies a Route whose regex is `count` times `left`, then `count` times `right`. The
 * router must compile exactly the regexes that are accepted. */
static bool apply_regex(const char *left, const char *right, size_t count)
{
    struct buffer regex, text;
    struct pattern *pattern = NULL;
    struct error err;

    buffer_init(&regex, 0);
    buffer_init(&text, 0);
    append_items(&regex, left, 1, count);
    append_items(&regex, right, 1, count);
    buffer_printf(&text, SPEC("Route") "{respond: {}, match: {path: {regex: '%.*s'}}}\n",
                  SLICE_ARG(buffer_slice(&regex)));
    const bool is_accepted = apply(buffer_slice(&text), FORMAT_NEWEST, false);
    assert_int_equal(pattern_new(buffer_slice(&regex), &pattern, &err) == GW_OK,
                     is_accepted);
    pattern_free(pattern);
    buffer_deinit(&text);
    buffer_deinit(&regex);
    return is_accepted;
}

static void a_regex_is_limited_in_size_and_depth(void **state)
{
    /* A dot compiles to one byte, and the frame of a pattern to seven. */
    const size_t dots = REGEX_COMPILED_MAX - 7;

    (void)state;
    assert_true(apply_regex(".", "", dots));
    assert_false(apply_regex(".", "", dots + 1));
    assert_true(has_problem(&diagnostics, "bad_regex", "65,536 bytes"));
    assert_true(apply_regex("(", ")", REGEX_NESTING_MAX));
    assert_false(apply_regex("(", ")", REGEX_NESTING_MAX + 1));
    assert_true(mentions(diagnostics_first(&diagnostics), REGEX_NESTING_MAX));
}

static void expiring_certificates_are_cut_off_but_not_the_nodes_own(void **state)
{
    (void)state;
    for (unsigned count = EXPIRING_MAX; count <= EXPIRING_MAX + 1; count++) {
        expiry_state(&control)->count = 0;
        for (unsigned i = 0; i < count; i++)
            expiry_add_certificate(expiry_state(&control), SLICE("shop"), 1000);
        assert_int_equal(expiry_state(&control)->count, EXPIRING_MAX);
        assert_int_equal(expiry_of_node_s(&control, control.options.identity.node_id), 0);
        expiry_add_node(expiry_state(&control), "n1", 5000);
        assert_int_equal(expiry_of_node_s(&control, control.options.identity.node_id), 5);
    }
}

/* No tier has a healthy member. */
static void a_tier_after_the_limit_does_not_spill_gradually(void **state)
{
    struct balance_tier tiers[SPILL_TIERS + 2];
    const struct balance_set set = {.tiers = tiers, .tier_count = COUNT(tiers)};
    struct spill spill = {0};

    (void)state;
    for (size_t i = 0; i < COUNT(tiers); i++)
        tiers[i] = (struct balance_tier){.weight = 1};
    assert_int_equal(spill_stays(&spill, &set, SPILL_TIERS - 1, HEALTH_STATE_ALL, 1), 0);
    assert_int_equal(spill_stays(&spill, &set, SPILL_TIERS, HEALTH_STATE_ALL, 1),
                     HEALTH_STATE_ALL);
}

static void a_count_over_its_limit_blocks_only_growth(void **state)
{
    (void)state;
    assert_true(apply_items(DNS_SERVICE, 1, 1030, 6, true));
    assert_true(has_problem(&diagnostics, "format", "1030 DNS names"));
    assert_true(apply_items(DNS_SERVICE, 1, 1030, 6, false));
    assert_true(apply(SLICE(OBJECT("Service", "s1", "dns: [{name: other.test, port: 80}]")),
                      6, false));
    assert_true(apply(SLICE(OBJECT("Service", "new", "dns: [{name: n2.test, port: 81}]")),
                      6, false));
    assert_false(apply(SLICE(OBJECT("Service", "s2", "dns: [{name: n2.test, type: srv}]")),
                       6, false));
    assert_true(has_problem(&diagnostics, "format", "Service/s2: 1031 DNS names"));
}

static void listeners_are_counted_for_each_region(void **state)
{
    (void)state;
    assert_true(apply_items(REGION, 1, 2, 6, false));
    assert_true(
        apply_items(LISTENER("a", "127.0.0.1", ", regions: [r1]"), 1, 64, 6, false));
    assert_true(
        apply_items(LISTENER("b", "127.0.0.2", ", regions: [r2]"), 1, 64, 6, false));
    assert_false(apply_items(LISTENER("all", "127.0.0.3", ""), 1, 1, 6, false));
    assert_false(
        apply_items(LISTENER("b", "127.0.0.2", ", regions: [r1]"), 1, 1, 6, false));
    assert_true(has_problem(&diagnostics, "format", "Listener/b1: 65 Listeners"));
}

static void listeners_without_srv_records_get_a_warning(void **state)
{
    (void)state;
    assert_true(apply(SLICE(CLUSTER("dns: {zone: gw.test}")), FORMAT_NEWEST, false));
    assert_true(apply_items(LISTENER("l", "127.0.0.1", ""), 1, 64, FORMAT_NEWEST, false));
    assert_false(has_problem(&diagnostics, "too_many", "SRV"));
    assert_true(apply_items(LISTENER("l", "127.0.0.1", ""), 65, 65, FORMAT_NEWEST, false));
    assert_true(has_problem(&diagnostics, "too_many", "SRV"));
}

static void inherited_anomaly_detection_counts(void **state)
{
    (void)state;
    assert_true(apply(SLICE(ANOMALY OBJECT("Policy", "p", "")), 6, false));
    assert_true(apply_items(ROUTE(", policies: [p]"), 1, 513, 6, false));
    assert_false(apply(SLICE(OBJECT("Policy", "p", "anomaly: {}")), 6, false));
    assert_false(
        apply_items(LISTENER("l", "127.0.0.1", ", policies: [watch]"), 1, 1, 6, false));
    assert_false(apply_items(LISTENER("l", "127.0.0.1", ", mandatoryPolicies: [watch]"), 1,
                             1, 6, false));
    assert_true(has_problem(&diagnostics, "format", "513 Routes"));
    assert_false(apply(SLICE(CLUSTER("defaults: {policies: [watch]}")), 6, false));
    assert_true(has_problem(&diagnostics, "format", "513 Routes"));
}

static void a_policy_cannot_push_a_route_over_the_header_limit(void **state)
{
    static const struct limit_case full = {
        .head = OBJECT("Policy", "p", "")
            OBJECT("Policy", "q", "headers: {response: {set: {a: b}}}")
                SPEC("Route") "{policies: [p], respond: {headers: {",
        .item = "h#: v, ",
        .tail = "}}}"};

    (void)state;
    assert_true(apply_case(&full, CONFIG_HEADERS_MAX, FORMAT_NEWEST));
    assert_false(apply(SLICE(OBJECT("Policy", "p", "headers: {response: {set: {a: b}}}")),
                       FORMAT_NEWEST, false));
    assert_true(
        has_problem(&diagnostics, "too_many", "101 added response headers in Route/x"));
    assert_false(apply(SLICE(CLUSTER("defaults: {policies: [q]}")), FORMAT_NEWEST, false));
    assert_true(has_problem(&diagnostics, "too_many", "in Route/x"));
}

/* The newest Region and Webhook are the first by name. */
static void of_too_many_the_oldest_stay_and_doctor_names_the_others(void **state)
{
    struct findings *findings = calloc(1, sizeof *findings);
    struct slice names[REGIONS_MAX];

    (void)state;
    findings->control = &control;
    assert_true(apply_items(REGION, 1, CONFIG_REGIONS_MAX, FORMAT_NEWEST, false));
    assert_true(apply_items(WEBHOOK, 1, CONFIG_WEBHOOKS_MAX, FORMAT_NEWEST, false));
    doctor_check_config_limits(findings);
    assert_int_equal(findings->count, 0);
    assert_true(apply_items(REGION WEBHOOK, 0, 0, FORMAT_NEWEST, true));
    doctor_check_config_limits(findings);
    assert_int_equal(findings->count, 2);
    assert_string_equal(findings->items[0].object, "region/r0");
    assert_string_equal(findings->items[1].object, "webhook/w0");
    assert_int_equal(region_names(&control, names), CONFIG_REGIONS_MAX);
    assert_true(slice_equal(names[0], SLICE("r1")));
    free(findings);
}

static void doctor_reports_entry_addresses_that_are_not_announced(void **state)
{
    static const struct slice addresses[] = {{"::1", 3},      {"10.0.0.1", 8},
                                             {"10.0.0.2", 8}, {"10.0.0.3", 8},
                                             {"10.0.0.4", 8}, {"10.0.0.5", 8}};
    struct findings *findings = calloc(1, sizeof *findings);

    (void)state;
    findings->control = &control;
    control.options.entry.addresses = addresses;
    for (size_t excess = 0; excess <= 1; excess++) {
        control.options.entry.address_count = 1 + NODE_TABLE_ADDRESSES + excess;
        doctor_check_node_limits(findings);
        assert_int_equal(findings->count, excess);
    }
    free(findings);
}

int main(void)
{
    const struct CMUnitTest tests[] = {
        cmocka_unit_test_setup_teardown(
            each_limit_is_accepted_and_one_more_is_rejected_with_the_number, open_states,
            reset),
        cmocka_unit_test(the_page_has_exactly_these_limits),
        cmocka_unit_test(a_chain_has_at_most_ten_certificates),
        cmocka_unit_test_setup_teardown(a_regex_is_limited_in_size_and_depth, open_states,
                                        reset),
        cmocka_unit_test_setup_teardown(
            expiring_certificates_are_cut_off_but_not_the_nodes_own, open_states, reset),
        cmocka_unit_test(a_tier_after_the_limit_does_not_spill_gradually),
        cmocka_unit_test_setup_teardown(a_count_over_its_limit_blocks_only_growth,
                                        open_states, reset),
        cmocka_unit_test_setup_teardown(listeners_are_counted_for_each_region, open_states,
                                        reset),
        cmocka_unit_test_setup_teardown(listeners_without_srv_records_get_a_warning,
                                        open_states, reset),
        cmocka_unit_test_setup_teardown(inherited_anomaly_detection_counts, open_states,
                                        reset),
        cmocka_unit_test_setup_teardown(a_policy_cannot_push_a_route_over_the_header_limit,
                                        open_states, reset),
        cmocka_unit_test_setup_teardown(
            of_too_many_the_oldest_stay_and_doctor_names_the_others, open_states, reset),
        cmocka_unit_test_setup_teardown(
            doctor_reports_entry_addresses_that_are_not_announced, open_states, reset),
    };

    diagnostics_init(&diagnostics);
    return cmocka_run_group_tests(tests, NULL, NULL);
}
