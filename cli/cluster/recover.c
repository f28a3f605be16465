/* gwctl cluster recover: makes one survivor the only voter (cli/offline/recover.h). */
#include "cli/offline/recover.h"

#include "base/json_write.h"
#include "cli/core/confirm.h"
#include "cli/core/output.h"
#include "model/value/value.h"

#include <stdio.h>

static bool print_tree(const struct invocation *invocation,
                       const struct recover_facts *facts)
{
    struct buffer json;
    struct json_writer writer;
    struct arena arena;
    struct error err = ERROR_NONE;

    buffer_init(&json, 0);
    json_writer_init(&writer, &json, false);
    json_write_object(&writer);
    json_write_key(&writer, "clusterId");
    json_write_cstring(&writer, facts->cluster_id);
    json_write_key(&writer, "name");
    json_write_cstring(&writer, facts->name);
    json_write_key(&writer, "id");
    json_write_u64_string(&writer, facts->node_id);
    json_write_key(&writer, "epoch");
    json_write_u64_string(&writer, facts->epoch);
    json_write_key(&writer, "term");
    json_write_u64_string(&writer, facts->last_term);
    json_write_key(&writer, "lastIndex");
    json_write_u64_string(&writer, facts->last);
    json_write_key(&writer, "applied");
    json_write_u64_string(&writer, facts->applied);
    json_write_key(&writer, "revision");
    json_write_u64_string(&writer, facts->revision);
    json_write_key(&writer, "voter");
    json_write_bool(&writer, facts->is_voter);
    json_write_key(&writer, "others");
    json_write_array(&writer);
    for (size_t i = 0; i < facts->member_count; i++) {
        json_write_object(&writer);
        json_write_key(&writer, "id");
        json_write_u64_string(&writer, facts->members[i].id);
        json_write_key(&writer, "name");
        json_write_cstring(&writer, facts->members[i].name);
        json_write_key(&writer, "peer");
        json_write_cstring(&writer, facts->members[i].peer);
        json_write_key(&writer, "voter");
        json_write_bool(&writer, facts->members[i].is_voter);
        json_write_object_end(&writer);
    }
    json_write_array_end(&writer);
    json_write_object_end(&writer);
    arena_init(&arena, 0, 0);
    bool is_printed = output_tree(invocation, json_read(&arena, buffer_slice(&json), &err));
    arena_deinit(&arena);
    buffer_deinit(&json);
    return is_printed;
}

static void list_others(const struct recover_facts *facts, FILE *out)
{
    for (size_t i = 0; i < facts->member_count; i++)
        fprintf(out, "%s%s%s", i == 0 ? "" : ", ", facts->members[i].name,
                facts->members[i].is_voter ? "" : " (not a voter)");
    if (facts->member_count == 0)
        fputs("none", out);
}

static const char *next_of(enum result code)
{
    switch (code) {
    case GW_LOCKED:
        return "stop its gwd, then run the command again; first check with gwctl cluster "
               "status that it has no quorum";
    case GW_NOT_FOUND:
        return "give a node's data directory as --data-dir";
    default:
        return "gwctl cluster recover on another survivor, or gwctl snapshot restore FILE "
               "--data-dir DIR";
    }
}

static int inspect(const struct invocation *invocation, const char *data_dir)
{
    struct recover_facts facts;
    struct error err = ERROR_NONE;

    if (offline_recover_inspect(data_dir, &facts, &err) != GW_OK)
        return fail_error(&err, next_of(err.code));
    if (print_tree(invocation, &facts))
        return EXIT_OK;
    printf("node      %s (id %llu) of cluster %s, epoch %llu\n", facts.name,
           (unsigned long long)facts.node_id, facts.cluster_id,
           (unsigned long long)facts.epoch);
    printf("term      %llu\nlast      index %llu\n", (unsigned long long)facts.last_term,
           (unsigned long long)facts.last);
    printf("applied   index %llu, revision %llu\nothers    ",
           (unsigned long long)facts.applied, (unsigned long long)facts.revision);
    list_others(&facts, stdout);
    printf("\nnext: compare term, then last index, on every survivor; on the highest: "
           "gwctl cluster recover --data-dir DIR\n");
    return EXIT_OK;
}

static int run_cluster_recover(struct invocation *invocation)
{
    const char *data_dir = option_value(invocation, "--data-dir");
    struct recover_facts facts;
    struct error err = ERROR_NONE;

    if (data_dir == NULL)
        return fail(GW_USAGE, "gwctl cluster recover --inspect --data-dir DIR",
                    "--data-dir is required");
    if (option_value(invocation, "--inspect") != NULL)
        return inspect(invocation, data_dir);
    if (offline_recover_inspect(data_dir, &facts, &err) != GW_OK)
        return fail_error(&err, next_of(err.code));
    int exit_code = confirm(
        invocation,
        "%s becomes the only voter of cluster %s, in epoch %llu, as of term %llu, index "
        "%llu.\nWrites acknowledged after that are lost. The other nodes are excluded and "
        "must join again.\nDo this on one node only: the one with the most recent log.",
        facts.name, facts.cluster_id, (unsigned long long)facts.epoch + 1,
        (unsigned long long)facts.last_term, (unsigned long long)facts.last);
    if (exit_code != EXIT_OK)
        return exit_code;
    if (offline_recover(data_dir, &facts, &err) != GW_OK)
        return fail_error(&err, next_of(err.code));
    if (print_tree(invocation, &facts) || invocation->quiet)
        return EXIT_OK;
    printf("%s is the only voter of cluster %s, epoch %llu\n", facts.name, facts.cluster_id,
           (unsigned long long)facts.epoch);
    printf("kept: all entries up to index %llu of term %llu, revision %llu",
           (unsigned long long)facts.last, (unsigned long long)facts.last_term,
           (unsigned long long)facts.revision);
    if (facts.last > facts.applied)
        printf("; the last %llu entries were not known to be committed",
               (unsigned long long)(facts.last - facts.applied));
    printf("\nmay be lost: writes acknowledged after index %llu without this node; other "
           "members: ",
           (unsigned long long)facts.last);
    list_others(&facts, stdout);
    printf("\nnext: gwd --data-dir %s; gwctl cluster token create; on each of the others: "
           "gwctl cluster join --replace TOKEN --data-dir DIR\n",
           data_dir);
    return EXIT_OK;
}

static const struct option recover_options[] = {
    {"--data-dir", 0, "DIR", "Use this data directory of a stopped node (required)."},
    {"--inspect", 0, NULL, "Print the node's last term and log index, and change nothing."},
    {0},
};

static const struct command commands[] = {
    {.words = "cluster recover",
     .summary = "Make a surviving node the only voter, after quorum is lost permanently.",
     .options = recover_options,
     .run = run_cluster_recover},
};
COMMANDS_REGISTER(commands, COMMAND_SECTION_CLUSTER, 40);
