/* The zone's response to each kind of query. */
#include "tests/unit/node/steer/fixture.h"

#include "node/steer/zone.h"
#include "tests/lib/dns_reader.h"

static struct steer_config *steer_config;
static struct node_table node_table;
static struct rng rng;
static struct dns_reading reading;
static enum zone_result result;
static uint8_t sent[DNS_QUERY_BYTES_MAX * 2], out[ZONE_REPLY_BYTES];
static size_t sent_size;
static bool by_tcp, is_short;
static const uint8_t eu_client[4] = {10, 1, 0, 9};

static const char regions[] = CAST_CLUSTER CAST_REGION("eu", "clients: [10.1.0.0/16]")
    CAST_REGION("us", "clients: [10.2.0.0/16]");

static void open_ports(void)
{
    for (size_t i = 0; i < node_table.count; i++) {
        node_table.nodes[i].has_dns = true;
        snprintf(node_table.nodes[i].ports[0].listener, 64, "https");
        node_table.nodes[i].ports[0].port = 8443;
        node_table.nodes[i].port_count = 1;
    }
}

static int setup(void **state)
{
    (void)state;
    steer_config = cast_steer_config(regions);
    cast_nodes(&node_table, "eu-1 us-1");
    open_ports();
    rng_init(&rng, 1);
    by_tcp = is_short = false;
    return 0;
}

static int teardown(void **state)
{
    (void)state;
    steer_config_free(steer_config);
    return 0;
}

/* False: nothing came back. */
static bool say(void)
{
    const struct zone_call call = {.message = slice_of(sent, sent_size),
                                   .address = eu_client,
                                   .is_tcp = by_tcp,
                                   .is_short = is_short};
    size_t size = zone_answer(steer_config, &node_table, &call, &rng, out, &result);

    if (size == 0)
        return false;
    assert_true(dns_read(out, size, &reading));
    assert_true((reading.flags & 0x8000) != 0);
    assert_true((reading.flags & 0x0080) == 0); /* it never recurses */
    return true;
}

static void ask_as(const struct dns_asking *asking)
{
    sent_size = dns_ask(asking, sent);
    assert_true(say());
    assert_int_equal(reading.id, asking->id);
}

static void ask(const char *name, const char *type)
{
    ask_as(&(struct dns_asking){.id = 77, .name = name, .type = type, .edns = 1232});
}

#define SOA_LINE "gw.test 20 SOA eu-1.gw.test hostmaster.gw.test 7 3600 600 86400 20\n"

static void gateways_are_answered_nearest_first(void **state)
{
    (void)state;
    ask("gw.test", "A");
    assert_int_equal(reading.code, 0);
    assert_true(reading.is_authoritative);
    assert_string_equal(reading.sections[0],
                        "gw.test 20 A 10.1.0.1\ngw.test 20 A 10.2.0.1\n");
    assert_string_equal(reading.sections[1], "");
    ask("gw.test", "AAAA");
    assert_string_equal(reading.sections[0],
                        "gw.test 20 AAAA fd01::1\ngw.test 20 AAAA fd02::1\n");
    assert_int_equal(result, ZONE_ANSWERED);
}

static void the_clients_subnet_counts_where_it_is_told(void **state)
{
    (void)state;
    struct dns_asking asking = {
        .name = "gw.test", .type = "A", .edns = 1232, .subnet = "10.2.3.0/24"};
    ask_as(&asking);
    assert_string_equal(reading.sections[0],
                        "gw.test 20 A 10.2.0.1\ngw.test 20 A 10.1.0.1\n");
    assert_string_equal(reading.subnet, "10.2.3.0/24/16");
    asking.subnet = "192.0.2.0/24";
    ask_as(&asking);
    assert_string_equal(reading.subnet, "192.0.2.0/24/1");
    /* A client subnet of /0 is answered by the resolver's location, with scope 0. */
    asking.subnet = "0.0.0.0/0";
    ask_as(&asking);
    assert_string_equal(reading.subnet, "0.0.0.0/0/0");
    assert_memory_equal(reading.sections[0], "gw.test 20 A 10.1.0.1", 21);
    asking.subnet = "0";
    ask_as(&asking);
    assert_string_equal(reading.subnet, "0.0.0.0/0/0");
    asking.subnet = NULL;
    ask_as(&asking);
    assert_string_equal(reading.subnet, "");
}

static void letters_come_back_as_they_were_sent(void **state)
{
    (void)state;
    ask("Gw.tEST", "A");
    assert_string_equal(reading.question, "Gw.tEST 1");
    assert_memory_equal(reading.sections[0], "Gw.tEST 20 A 10.1.0.1", 21);
}

static void a_zone_lists_its_name_servers_in_soa_and_ns(void **state)
{
    (void)state;
    ask("gw.test", "SOA");
    assert_string_equal(
        reading.sections[0],
        "gw.test 3600 SOA eu-1.gw.test hostmaster.gw.test 7 3600 600 86400 20\n");
    ask("gw.test", "NS");
    assert_string_equal(reading.sections[0],
                        "gw.test 3600 NS eu-1.gw.test\ngw.test 3600 NS us-1.gw.test\n");
    ask("us-1.gw.test", "A");
    assert_string_equal(reading.sections[0], "us-1.gw.test 20 A 10.2.0.1\n");
}

static void nameservers_within_the_zone_have_addresses(void **state)
{
    (void)state;
    steer_config_free(steer_config);
    steer_config = cast_steer_config(
        "apiVersion: gw/v1\nkind: Cluster\nmetadata: {name: shop}\nspec: {dns: {zone: "
        "gw.test, nameservers: [ns1.gw.test, ns.other.test], contact: ops.other.test}}\n");
    node_table.nodes[0].is_heard = false;
    ask("gw.test", "NS");
    assert_string_equal(reading.sections[0],
                        "gw.test 3600 NS ns1.gw.test\ngw.test 3600 NS ns.other.test\n");
    ask("ns1.gw.test", "A");
    assert_string_equal(reading.sections[0], "ns1.gw.test 20 A 10.2.0.1\n");
    ask("gw.test", "SOA");
    assert_non_null(strstr(reading.sections[0], "SOA ns1.gw.test ops.other.test 7"));
}

static void go_by(const char *dns)
{
    char yaml[256];

    snprintf(
        yaml, sizeof yaml,
        "apiVersion: gw/v1\nkind: Cluster\nmetadata: {name: shop}\nspec: {dns: {%s}}\n",
        dns);
    steer_config_free(steer_config);
    steer_config = cast_steer_config(yaml);
}

static void the_zone_is_the_one_that_the_cluster_names(void **state)
{
    (void)state;
    go_by("zone: door.example");
    ask("us-1.door.example", "A");
    assert_string_equal(reading.sections[0], "us-1.door.example 20 A 10.2.0.1\n");
    ask("us-1.gw.test", "A");
    assert_int_equal(reading.code, 5);
}

static void answers_may_be_kept_for_the_ttl(void **state)
{
    (void)state;
    go_by("zone: gw.test, ttl: 12s");
    ask("gw.test", "A");
    assert_memory_equal(reading.sections[0], "gw.test 12 A ", 13);
    ask("nobody.gw.test", "A");
    assert_memory_equal(reading.sections[1], "gw.test 12 SOA ", 15);
}

static void an_answer_has_as_many_addresses_as_the_cluster_says(void **state)
{
    (void)state;
    cast_nodes(&node_table, "eu-1 eu-2 eu-3 eu-4 us-1 us-2 us-3 us-4");
    go_by("zone: gw.test, answers: 2");
    ask("gw.test", "A");
    assert_int_equal(reading.counts[0], 2);
    go_by("zone: gw.test, answers: 6");
    ask("gw.test", "A");
    assert_int_equal(reading.counts[0], 6);
}

static void a_listener_is_a_service(void **state)
{
    (void)state;
    ask("_https._tcp.gw.test", "SRV");
    assert_non_null(strstr(reading.sections[0],
                           "_https._tcp.gw.test 20 SRV 0 6001 8443 eu-1.gw.test\n"));
    assert_non_null(strstr(reading.sections[0], " SRV 1 6001 8443 us-1.gw.test\n"));
    ask("_https._tcp.gw.test", "A");
    assert_int_equal(reading.code, 0);
    assert_string_equal(reading.sections[1], SOA_LINE);
    ask("_tcp.gw.test", "SRV"); /* there is something below it */
    assert_int_equal(reading.code, 0);
    assert_int_equal(result, ZONE_NO_DATA);
    ask("_http._tcp.gw.test", "SRV");
    assert_int_equal(reading.code, 3);
}

static void what_is_not_there_may_be_remembered_so(void **state)
{
    (void)state;
    ask("nobody.gw.test", "A");
    assert_int_equal(reading.code, 3);
    assert_true(reading.is_authoritative);
    assert_string_equal(reading.sections[0], "");
    assert_string_equal(reading.sections[1], SOA_LINE);
    ask("a.b.c.gw.test", "A");
    assert_int_equal(reading.code, 3);
    ask("gw.test", "TXT");
    assert_int_equal(reading.code, 0);
    assert_string_equal(reading.sections[1], SOA_LINE);
}

static void an_any_query_gets_a_minimal_response(void **state)
{
    (void)state;
    ask("gw.test", "ANY");
    assert_string_equal(reading.sections[0], "gw.test 3600 HINFO \"RFC8482\"\n");
}

static void other_zones_and_transfers_are_refused(void **state)
{
    static const char *const asked[][2] = {
        {"example.com", "A"}, {"test", "NS"},      {"xgw.test", "A"}, {"gw.test.com", "A"},
        {"gw.test", "AXFR"},  {"gw.test", "IXFR"}, {"", "NS"},        {"gw.test", "OPT"}};
    (void)state;
    for (size_t i = 0; i < sizeof asked / sizeof asked[0]; i++) {
        ask(asked[i][0], asked[i][1]);
        assert_int_equal(reading.code, 5);
        assert_false(reading.is_authoritative);
        assert_true(reading.size <= sent_size);
    }
    ask_as(&(struct dns_asking){.name = "gw.test", .type = "A", .class = 3});
    assert_int_equal(reading.code, 5);
}

static void before_anything_is_known_another_server_is_asked(void **state)
{
    (void)state;
    node_table.count = 0;
    ask("gw.test", "A");
    assert_int_equal(reading.code, 2);
    steer_config_free(steer_config);
    steer_config = cast_steer_config(&CAST_REGION("eu", "weight: 1")[4]);
    cast_nodes(&node_table, "eu-1");
    ask("gw.test", "A"); /* no zone */
    assert_int_equal(reading.code, 5);
}

static void a_newer_edns_is_told_what_we_speak(void **state)
{
    (void)state;
    ask_as(
        &(struct dns_asking){.name = "gw.test", .type = "A", .edns = 1232, .version = 1});
    assert_true(reading.has_edns);
    assert_int_equal(reading.code, 16);
    assert_int_equal(reading.counts[0], 0);
}

static void what_does_not_fit_is_had_by_tcp(void **state)
{
    (void)state;
    steer_config->answers = STEER_CONFIG_ANSWERS;
    cast_nodes(&node_table, "eu-1 eu-2 eu-3 eu-4 us-1 us-2 us-3 us-4");
    for (size_t i = 0; i < node_table.count; i++) {
        memcpy(node_table.nodes[i].ip6[1], node_table.nodes[i].ip6[0], 16);
        node_table.nodes[i].ip6[1][14] = 1;
        node_table.nodes[i].ip6_count = 2;
    }
    const struct dns_asking small = {
        .name = "a-long-name-of-a-node-that-is-not-there.gw.test", .type = "AAAA"};
    ask_as(&small);
    assert_false(reading.is_cut);
    const struct dns_asking asking = {.name = "gw.test", .type = "AAAA"};
    ask_as(&asking);
    assert_int_equal(reading.counts[0], 16); /* 473 bytes */
    snprintf(node_table.nodes[0].ports[0].listener, 64, "https");
    for (size_t i = 0; i < node_table.count; i++) {
        node_table.nodes[i].ports[0] = node_table.nodes[0].ports[0];
        node_table.nodes[i].port_count = 1;
        memset(node_table.nodes[i].name, 'a' + (int)i, 60);
    }
    const struct dns_asking long_names = {.name = "_https._tcp.gw.test", .type = "SRV"};
    ask_as(&long_names);
    assert_true(reading.is_cut);
    assert_int_equal(result, ZONE_CUT);
    assert_int_equal(reading.counts[0], 0);
    assert_true(reading.size <= 512);
    by_tcp = true;
    ask_as(&long_names);
    assert_false(reading.is_cut);
    assert_int_equal(reading.counts[0], 8);
}

static void over_its_rate_a_network_is_sent_to_tcp(void **state)
{
    (void)state;
    is_short = true;
    ask("gw.test", "A");
    assert_true(reading.is_cut);
    assert_int_equal(reading.counts[0], 0);
    assert_int_equal(reading.size, sent_size);
}

/* Queries with a spoofed source give little amplification. */
static void no_datagram_says_much_more_than_it_was_asked(void **state)
{
    static const char *const types[] = {"A",   "AAAA", "SOA", "NS",
                                        "SRV", "ANY",  "TXT", "AXFR"};
    static const char *const names[] = {"gw.test", "eu-1.gw.test", "_https._tcp.gw.test",
                                        "no.gw.test", "other.test"};
    double most = 0;
    (void)state;

    cast_nodes(&node_table, "eu-1 eu-2 eu-3 us-1 us-2 us-3 ap-1 ap-2 ap-3");
    open_ports();
    for (size_t n = 0; n < sizeof names / sizeof names[0]; n++) {
        for (size_t t = 0; t < sizeof types / sizeof types[0]; t++) {
            ask(names[n], types[t]);
            double factor = (double)(reading.size + 28) / (double)(sent_size + 28);
            most = factor > most ? factor : most;
        }
    }
    print_message("at most %.1f times the question's datagram\n", most);
    assert_true(most < 4);
}

static void what_is_no_question_gets_no_answer(void **state)
{
    (void)state;
    sent_size = dns_ask(&(struct dns_asking){.name = "gw.test", .type = "A"}, sent);
    sent[2] |= 0x80; /* an answer: two servers would talk for ever */
    assert_false(say());
    assert_int_equal(result, ZONE_IGNORED);
    sent_size = 11;
    assert_false(say());
}

static void malformed(const char *bytes, size_t size)
{
    memcpy(sent, bytes, size);
    sent_size = size;
    assert_true(say());
    assert_int_equal(reading.code, 1);
    assert_true(reading.size <= 12 + 11);
}
#define MALFORMED(text)       malformed(text, sizeof(text) - 1)
#define HEAD(questions, more) "\0\1\1\0" questions "\0\0\0\0" more
#define ASKED                 "\2gw\4test\0\0\1\0\1"
#define OPT(data)             "\0\0\x29\4\xd0\0\0\0\0\0" data

static void malformed_questions_are_told_so(void **state)
{
    (void)state;
    MALFORMED(HEAD("\0\0", "\0\0"));
    MALFORMED(HEAD("\0\2", "\0\0") ASKED ASKED);
    MALFORMED(HEAD("\0\1", "\0\0") "\2gw\4te");
    MALFORMED(HEAD("\0\1", "\0\0") "\xc0\x0c\0\1\0\1"); /* points to itself */
    MALFORMED(HEAD("\0\1", "\0\0") "\x40x\0\0\1\0\1");
    MALFORMED(HEAD("\0\1", "\0\0") ASKED "x");
    MALFORMED(HEAD("\0\1", "\xff\xff") ASKED);
    MALFORMED(HEAD("\0\1", "\0\1") ASKED);
    MALFORMED(HEAD("\0\1", "\0\2") ASKED OPT("\0") OPT("\0")); /* two of them */
    MALFORMED(HEAD("\0\1", "\0\1") ASKED "\1x" OPT("\0"));     /* not of the root */
    MALFORMED(HEAD("\0\1", "\0\1") ASKED OPT("\5\0\x08\0\4\0"));
    /* Subnets: bits beyond the prefix, a scope, too long, too short, no family. */
    MALFORMED(HEAD("\0\1", "\0\1") ASKED OPT("\x0b\0\x08\0\7\0\1\x17\0\x0a\1\1"));
    MALFORMED(HEAD("\0\1", "\0\1") ASKED OPT("\x0b\0\x08\0\7\0\1\x18\1\x0a\1\1"));
    MALFORMED(HEAD("\0\1", "\0\1") ASKED OPT("\x0c\0\x08\0\x08\0\1\x18\0\x0a\1\1\1"));
    MALFORMED(HEAD("\0\1", "\0\1") ASKED OPT("\x0a\0\x08\0\6\0\1\x18\0\x0a\1"));
    MALFORMED(HEAD("\0\1", "\0\1") ASKED OPT("\x0b\0\x08\0\7\0\3\x18\0\x0a\1\1"));
    MALFORMED(HEAD("\0\1", "\0\1") ASKED OPT("\x08\0\x08\0\4\0\1\x21\0"));
}

static void other_kinds_of_messages_are_not_known(void **state)
{
    (void)state;
    sent_size = dns_ask(&(struct dns_asking){.name = "gw.test", .type = "SOA"}, sent);
    sent[2] = 5 << 3; /* an update */
    assert_true(say());
    assert_int_equal(reading.code, 4);
    assert_int_equal(reading.size, 12);
}

int main(void)
{
    const struct CMUnitTest tests[] = {
#define T(test) cmocka_unit_test_setup_teardown(test, setup, teardown)
        T(gateways_are_answered_nearest_first),
        T(the_clients_subnet_counts_where_it_is_told),
        T(letters_come_back_as_they_were_sent),
        T(a_zone_lists_its_name_servers_in_soa_and_ns),
        T(nameservers_within_the_zone_have_addresses),
        T(the_zone_is_the_one_that_the_cluster_names),
        T(answers_may_be_kept_for_the_ttl),
        T(an_answer_has_as_many_addresses_as_the_cluster_says),
        T(a_listener_is_a_service),
        T(what_is_not_there_may_be_remembered_so),
        T(an_any_query_gets_a_minimal_response),
        T(other_zones_and_transfers_are_refused),
        T(before_anything_is_known_another_server_is_asked),
        T(a_newer_edns_is_told_what_we_speak),
        T(what_does_not_fit_is_had_by_tcp),
        T(over_its_rate_a_network_is_sent_to_tcp),
        T(no_datagram_says_much_more_than_it_was_asked),
        T(what_is_no_question_gets_no_answer),
        T(malformed_questions_are_told_so),
        T(other_kinds_of_messages_are_not_known),
    };
    return cmocka_run_group_tests(tests, NULL, NULL);
}
