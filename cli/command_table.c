/* The table itself, and nothing else. */
#include "base/data_dir.h"
#include "cli/core/command.h"

const struct option global_options[] = {
    {"--context", 0, "NAME", "Use this context of the configuration file."},
    {"--endpoint", 'e', "ENDPOINTS",
     "unix:PATH or https://HOST:PORT, several with commas."},
    {"--output", 'o', "FORMAT", "table, wide, json, yaml or name."},
    {"--timeout", 0, "DURATION", "Give up after this long; 10s."},
    {"--stale", 0, NULL, "Answer from this node alone, even if it lags."},
    {"--quiet", 'q', NULL, "Only what was asked for."},
    {"--verbose", 'v', NULL, "Say what is done."},
    {"--no-color", 0, NULL, "No colours."},
    {"--yes", 0, NULL, "Do not ask before destructive commands."},
    {"--help", 'h', NULL, "Explain the command."},
    {0},
};

#define FILES                                                             \
    {"--file", 'f', "PATH",                                               \
     "A file, a directory, or - for standard input. May be repeated."},   \
    {                                                                     \
        "--recursive", 'R', NULL,                                         \
            "Read the subdirectories of each -f too, except hidden ones." \
    }
#define SELECTOR                                                                  \
    {                                                                             \
        "--selector", 'l', "SELECTOR",                                            \
            "Match all of these labels, as team=apps,tier!=web. May be repeated." \
    }
#define VARIABLES                                                                        \
    {"--env", 0, "NAMES", "Environment variables to fill in beside GW_*, with commas."}, \
    {                                                                                    \
        "--no-env", 0, NULL, "Fill in no environment variables."                         \
    }
#define DATA_DIR_OPTION                                                                \
    {                                                                                  \
        "--data-dir", 0, "DIR",                                                        \
            "The node's data directory (default: $GW_DATA_DIR, else " DATA_DIR_DEFAULT \
            ")."                                                                       \
    }
#define NODE_OPTIONS                                                                     \
    {"--name", 0, "NAME", "The node's name."}, {"--region", 0, "REGION", "Its region."}, \
        {"--zone", 0, "ZONE", "Its zone."},                                              \
        {"--peer", 0, "HOST:PORT", "Where other nodes reach it."},                       \
        {"--peer-listen", 0, "HOST:PORT", "Where it listens for them; as --peer."},      \
        {"--admin", 0, "HOST:PORT", "The admin API; 127.0.0.1:7001."},                   \
        {"--health", 0, "HOST:PORT", "Health and metrics; 127.0.0.1:7002."},             \
        {"--listener", 0, "NAME=BIND",                                                   \
         "Bind a Listener elsewhere on this node. May be repeated."},                    \
    {                                                                                    \
        "--if-needed", 0, NULL, "Succeed when the directory already is that node."       \
    }

#define STRICT                                           \
    {                                                    \
        "--strict", 0, NULL, "Treat warnings as errors." \
    }
#define CHANGES                                                               \
    {"--dry-run", 0, NULL, "Check and say what would change."},               \
        {"--if-revision", 0, "R",                                             \
         "Only if nothing touched here changed after this revision."},        \
        {"--wait", 0, "WHOM",                                                 \
         "quorum: committed; region, all: every live node there serves it."}, \
        {"--request-id", 0, "ID",                                             \
         "The same id is carried out once, however often it is sent."},       \
    {                                                                         \
        "--message", 'm', "TEXT", "Why, for the history."                     \
    }

static const struct option apply_options[] = {
    FILES,
    SELECTOR,
    {"--prune", 0, NULL, "Delete what the selector matches and the files do not hold."},
    STRICT,
    CHANGES,
    VARIABLES,
    {0},
};
static const struct option expose_options[] = {
    {"--listen", 0, "ADDR", "Listen on this address (default: :80, or :443 with TLS)."},
    {"--tls", 0, "MODE", "Serve with none or internal (default: as before; none if new)."},
    {"--http-listen", 0, "ADDR",
     "With TLS, redirect plain HTTP from here, or none (default: :80)."},
    {"--strip-prefix", 0, NULL, "Remove PREFIX from the path that is sent upstream."},
    {"--region", 0, "REGION", "Place the upstreams in this Region."},
    {"--dry-run", 0, NULL, "Change nothing; with -o yaml, print the resources."},
    {"--message", 'm', "TEXT", "Record this message in the history."},
    {0}};
static const struct option unexpose_options[] = {
    {"--dry-run", 0, NULL, "Change nothing; list what would change."},
    {"--message", 'm', "TEXT", "Record this message in the history."},
    {0}};
static const struct option validate_options[] = {
    FILES, {"--server", 0, NULL, "Check against the cluster too."}, STRICT, VARIABLES, {0}};
static const struct option diff_options[] = {
    FILES,
    SELECTOR,
    {"--prune", 0, NULL, "Show what apply --prune would delete."},
    VARIABLES,
    {0}};
static const struct option get_options[] = {
    SELECTOR,
    {"--effective", 0, NULL, "With every default, and for a Route the policy in force."},
    {"--revision", 0, "R", "As it was at this revision."},
    {0}};
static const struct option patch_options[] = {
    {"--patch", 'p', "JSON", "A merge patch, as {\"spec\": {\"timeout\": \"2s\"}}."},
    STRICT,
    CHANGES,
    {0}};
static const struct option history_options[] = {
    {"--limit", 0, "N", "List at most N revisions, or all with 0 (default: 100)."}, {0}};
static const struct option watch_options[] = {
    {"--since", 0, "R", "What changed after this revision first; else from now on."}, {0}};
static const struct option events_options[] = {
    {"--since", 0, "T", "From then on: 10m ago, a time, or behind an event's id."},
    {"--follow", 0, NULL, "Go on with what happens, until interrupted."},
    {0}};
static const struct option rollback_options[] = {
    {"--to", 0, "R", "The state as of this revision; else that before the last change."},
    CHANGES,
    {0}};
static const struct option change_options[] = {CHANGES, {0}};
static const struct option export_options[] = {
    SELECTOR,
    {"--dir", 0, "DIR", "One file per object instead of standard output."},
    {"--revision", 0, "R",
     "Export the objects of this revision (default: the current one)."},
    {0}};
static const struct option seal_options[] = {
    {"--for", 0, "ADMIN", "Let this operator use the secret (default: the caller)."}, {0}};
static const struct option explain_options[] = {
    {"--header", 'H', "NAME: VALUE", "A header of the request. May be repeated."},
    {"--send", 0, NULL, "Also send it to the URL, without a body, and say what came back."},
    {"--from", 0, "IP", "The client's address."},
    {"--region", 0, "REGION", "As seen by a node of this region."},
    {"--listener", 0, "NAME",
     "Where it comes in; else that for HTTP which fits the URL. With mode "
     "tls-passthrough the URL's host is the name asked for."},
    {0}};
static const struct option top_options[] = {
    {"--once", 0, NULL, "Of one second, and no more."}, {0}};
static const struct option ready_options[] = {{"--wait", 0, NULL, "Wait until it is."},
                                              {0}};
static const struct option init_options[] = {
    DATA_DIR_OPTION,
    NODE_OPTIONS,
    {"--cluster", 0, "NAME", "The cluster's name."},
    {"--ca-cert", 0, "FILE", "An authority of your own instead of a new one."},
    {"--ca-key", 0, "FILE", "Its key."},
    {"--keys", 0, "FILE", "Use the cluster key from keys export (default: a new key)."},
    {"--passphrase-file", 0, "FILE", "For --keys. Its first line; - is standard input."},
    {"--token-out", 0, "FILE", "Write a join token for 8 uses."},
    {0}};
static const struct option join_options[] = {
    DATA_DIR_OPTION,
    NODE_OPTIONS,
    {"--token-file", 0, "FILE", "Read the token from a file."},
    {"--wait", 0, "DURATION", "Keep trying for this long."},
    {"--replace", 0, NULL,
     "Take the place of the node of this name; its old data is put aside."},
    {0}};
static const struct option recover_options[] = {
    {"--data-dir", 0, "DIR", "The directory of a node that does not run."},
    {"--inspect", 0, NULL, "Only say how far its log goes."},
    {0}};
static const struct option keys_options[] = {
    {"--passphrase-file", 0, "FILE",
     "Its first line; - is standard input. Else asked for."},
    {"--data-dir", 0, "DIR", "The directory of a node; for export instead of a cluster."},
    {0}};
static const struct option restore_options[] = {
    {"--data-dir", 0, "DIR", "The node's data directory."},
    NODE_OPTIONS,
    {"--keys", 0, "FILE", "The old cluster's key, as keys export wrote it: it is kept."},
    {"--passphrase-file", 0, "FILE", "For --keys. Its first line; - is standard input."},
    {"--cluster", 0, "NAME", "The cluster's name; as in the snapshot."},
    {"--token-out", 0, "FILE", "Write a join token for 8 uses."},
    {0}};
static const struct option token_options[] = {
    {"--role", 0, "ROLE", "auto, voter, standby or witness."},
    {"--ttl", 0, "DURATION", "How long it is good for; 1h."},
    {"--uses", 0, "N", "How many nodes may join with it; 1."},
    {0}};
#define NEW_TOKEN                                                           \
    {"--ttl", 0, "DURATION", "How long the token is good for; 90d."},       \
    {                                                                       \
        "--out", 0, "FILE", "Write a context with it instead of the token." \
    }
static const struct option admins_create_options[] = {
    {"--role", 0, "ROLE", "viewer, operator or admin."}, NEW_TOKEN, {0}};
static const struct option consumers_rotate_options[] = {
    {"--overlap", 0, "DURATION", "Keep the other keys valid for this long (default: 24h)."},
    {0}};
static const struct option admins_rotate_options[] = {NEW_TOKEN, {0}};
static const struct option wait_options[] = {
    {"--healthy", 0, NULL, "Until there is a leader and every member is reached."},
    {"--voters", 0, "N", "Until there are so many voters."},
    {"--revision", 0, "R", "Until every node serves this revision."},
    {0}};
static const struct option certs_options[] = {
    {"--ca", 0, NULL, "By a new authority; the old one is believed no more."}, {0}};
#define HOLD_OPTIONS                                                        \
    {"--reason", 0, "TEXT", "Why: everybody sees it."},                     \
    {                                                                       \
        "--for", 0, "DURATION", "How long; then it is left to itself; 24h." \
    }
static const struct option hold_options[] = {HOLD_OPTIONS, {0}};
static const struct option limit_options[] = {
    {"--policy", 0, "NAME", "Show only this Policy, Route or Consumer."},
    {"--key", 0, "KEY", "Show one client: an address, consumer, header value or route."},
    {0}};
static const struct option ban_options[] = {
    {"--reason", 0, "TEXT", "Why; everybody can read it."},
    {"--for", 0, "DURATION", "How long; then it ends by itself; 30d."},
    {0}};
#define REGION_OPTIONS                                                                   \
    {"--dry-run", 0, NULL, "Say what the other regions would have to bear, and stop."},  \
        {"--force", 0, NULL,                                                             \
         "Whatever the others can take; restore: whatever it looks like, and at once."}, \
    {                                                                                    \
        "--wait", 0, NULL, "Until it is so."                                             \
    }
static const struct option region_drain_options[] = {
    {"--over", 0, "DURATION", "How long its share takes to fall to nothing; 5m."},
    REGION_OPTIONS,
    {0}};
static const struct option region_options[] = {REGION_OPTIONS, {0}};
static const struct option drill_options[] = {
    {"--region", 0, "REGION",
     "Of evacuate, partition, oneway and blackhole; the smallest."},
    {"--for", 0, "DURATION", "How long at most; 1m."},
    {"--dry-run", 0, NULL, "Say whether it would be safe, and stop."},
    {"--detach", 0, NULL, "Print its id and do not wait for it."},
    {0}};
static const struct option certificates_check_options[] = {
    {"--within", 0, "DURATION", "Runs out so soon; each one's warnBefore."}, {0}};
static const struct option certificates_set_options[] = {
    {"--chain", 0, "FILE", "PEM, the leaf first."},
    {"--key", 0, "FILE", "Its private key, PEM: sealed before it is sent."},
    CHANGES,
    {0}};
static const struct option health_options[] = {SELECTOR, {0}};
static const struct option drain_options[] = {
    {"--wait", 0, NULL, "Until clients have gone elsewhere; 2m at most."}, {0}};
static const struct option log_options[] = {
    {"--node", 0, "NODE", "Another node, or all."},
    {"--for", 0, "DURATION", "How long; then as gwd.yaml says; 10m."},
    {0}};
static const struct option bundle_options[] = {
    {"--out", 0, "FILE", "Where it goes, as JSON."}, {0}};
static const struct option remove_options[] = {
    {"--force", 0, NULL, "Though too few voters for a quorum may be left."}, {0}};
static const struct option context_import_options[] = {
    {"--name", 0, "NAME", "What to call it; the cluster's name."}, {0}};

const struct command commands[] = {
    {"cluster init", "", 0, 0, "Make the first node of a new cluster.", init_options,
     run_cluster_init},
    {"cluster join", "[TOKEN|-]", 0, 1, "Make a node that joins a cluster.", join_options,
     run_cluster_join},
    {"cluster token create", "", 0, 0, "Make a token that lets nodes join.", token_options,
     run_token_create},
    {"cluster token list", "", 0, 0, "List join tokens, without their secrets.", NULL,
     run_token_list},
    {"cluster token revoke", "ID", 1, 1, "Make a join token useless.", NULL,
     run_token_revoke},
    {"cluster recover", "", 0, 0,
     "Make a survivor the only voter, when a quorum is gone for good.", recover_options,
     run_cluster_recover},
    {"cluster upgrade", "", 0, 0, "Show which formats the nodes read, and what is stored.",
     NULL, run_upgrade_status},
    {"cluster upgrade status", "", 0, 0,
     "Show which formats the nodes read, and what is stored.", NULL, run_upgrade_status},
    {"cluster upgrade finalize", "", 0, 0,
     "Raise the stored format, once every node runs the new version.", NULL,
     run_upgrade_finalize},
    {"cluster certs", "", 0, 0, "List the cluster's own certificates.", NULL,
     run_certs_list},
    {"cluster certs list", "", 0, 0, "List the cluster's own certificates.", NULL,
     run_certs_list},
    {"cluster certs rotate", "", 0, 0, "Give every node a new key and certificate.",
     certs_options, run_certs_rotate},
    {"cluster keys export", "FILE", 1, 1, "Save the cluster key under a passphrase.",
     keys_options, run_keys_export},
    {"cluster keys rotate", "", 0, 0, "Put a new cluster key in force on every node.", NULL,
     run_keys_rotate},
    {"cluster keys import", "FILE", 1, 1, "Put a saved cluster key into a data directory.",
     keys_options, run_keys_import},
    {"cluster status", "", 0, 0, "Quorum, leader and members at a glance.", NULL,
     run_cluster_status},
    {"cluster members", "", 0, 0, "List the nodes.", NULL, run_cluster_members},
    {"cluster leader", "", 0, 0, "Print the leader.", NULL, run_cluster_leader},
    {"cluster role", "NODE auto|voter|standby|witness", 2, 2, "Say what a node shall be.",
     NULL, run_cluster_role},
    {"cluster promote", "NODE", 1, 1, "Give a node a vote: role voter.", NULL,
     run_cluster_promote},
    {"cluster demote", "NODE", 1, 1, "Take a node's vote: role standby.", NULL,
     run_cluster_demote},
    {"cluster transfer", "[NODE]", 0, 1, "Hand leadership to a node, or to the best.", NULL,
     run_cluster_transfer},
    {"cluster remove", "NODE", 1, 1, "Take a node out of the cluster for good.",
     remove_options, run_cluster_remove},
    {"cluster wait", "", 0, 0, "Wait until the cluster is in a state.", wait_options,
     run_cluster_wait},
    {"validate", "", 0, 0, "Check files without applying them.", validate_options,
     run_validate},
    {"diff", "", 0, 0, "Show what apply would change.", diff_options, run_diff},
    {"apply", "", 0, 0, "Apply files as one transaction.", apply_options, run_apply},
    {"expose", "HOST[/PREFIX] UPSTREAM…", 2, -1, "Route a host to upstreams, without YAML.",
     expose_options, run_expose},
    {"unexpose", "HOST[/PREFIX]", 1, 1, "Remove what expose created for a host.",
     unexpose_options, run_unexpose},
    {"get", "KIND|all [NAME…]", 1, -1, "Print objects.", get_options, run_get},
    {"describe", "KIND NAME", 2, 2, "Print one object with its live state.", NULL,
     run_describe},
    {"delete", "KIND NAME…", 1, -1, "Delete objects.", change_options, run_delete},
    {"set", "KIND NAME FIELD=VALUE…", 3, -1, "Change fields of an object.", change_options,
     run_set},
    {"patch", "KIND NAME", 2, 2, "Merge JSON into an object.", patch_options, run_patch},
    {"edit", "KIND NAME", 2, 2, "Change an object in your editor.", change_options,
     run_edit},
    {"history", "[KIND [NAME]]", 0, 2, "List what was changed, newest first.",
     history_options, run_history},
    {"watch", "KIND|all", 1, 1, "Print changes as they are made, until interrupted.",
     watch_options, run_watch},
    {"rollback", "[KIND NAME]", 0, 2,
     "Undo the last change, or go back to an earlier revision.", rollback_options,
     run_rollback},
    {"export", "", 0, 0, "Print everything as files to apply again.", export_options,
     run_export},
    {"seal", "[FILE|-]", 0, 1, "Seal a secret to the cluster, fit for git: {sealed: …}.",
     seal_options, run_seal},
    {"certs", "", 0, 0, "List the certificates of listeners and services.", NULL,
     run_certificates_list},
    {"certs list", "", 0, 0, "List the certificates of listeners and services.", NULL,
     run_certificates_list},
    {"certs check", "", 0, 0, "Say which run out soon; exit 3 if any does.",
     certificates_check_options, run_certificates_check},
    {"certs root", "", 0, 0, "Print the root certificate of the internal CA as PEM.", NULL,
     run_certificates_root},
    {"certs set", "NAME", 1, 1, "Give a certificate another chain and key.",
     certificates_set_options, run_certificates_set},
    {"admins", "", 0, 0, "List Admins and their permissions.", NULL, run_admins_list},
    {"admins list", "", 0, 0, "List Admins and their permissions.", NULL, run_admins_list},
    {"admins create", "NAME", 1, 1, "Create an Admin, and print its token once.",
     admins_create_options, run_admins_create},
    {"admins rotate", "NAME", 1, 1, "Replace an Admin's tokens with a new one.",
     admins_rotate_options, run_admins_rotate},
    {"admins revoke", "NAME", 1, 1, "Revoke all tokens and certificates of an Admin.", NULL,
     run_admins_revoke},
    {"consumers", "", 0, 0, "List Consumers and the IDs of their API keys.", NULL,
     run_consumers_list},
    {"consumers list", "", 0, 0, "List Consumers and the IDs of their API keys.", NULL,
     run_consumers_list},
    {"consumers create", "NAME", 1, 1, "Create a Consumer, and print its API key once.",
     NULL, run_consumers_create},
    {"consumers rotate-key", "NAME", 1, 1,
     "Add a new API key; the others expire after --overlap.", consumers_rotate_options,
     run_consumers_rotate},
    {"consumers revoke-key", "NAME ID", 2, 2, "Revoke one API key of a Consumer at once.",
     NULL, run_consumers_revoke},
    {"consumers disable", "NAME", 1, 1, "Disable all credentials of a Consumer.", NULL,
     run_consumers_disable},
    {"consumers enable", "NAME", 1, 1, "Re-enable a Consumer's credentials.", NULL,
     run_consumers_enable},
    {"jwks", "", 0, 0, "List JWT issuers and the keys that a node has for them.", NULL,
     run_jwks_list},
    {"jwks list", "", 0, 0, "List JWT issuers and the keys that a node has for them.", NULL,
     run_jwks_list},
    {"jwks refresh", "NAME", 1, 1, "Have the node fetch an issuer's keys now.", NULL,
     run_jwks_refresh},
    {"schema", "[KIND[.PATH]]", 0, 1,
     "Explain the fields of a kind, or print a JSON Schema.", NULL, run_schema},
    {"explain", "METHOD URL", 2, 2, "Say what would happen to a request, and why.",
     explain_options, run_explain},
    {"ready", "[NODE]", 0, 1, "Say whether this node, or another, is ready.", ready_options,
     run_ready},
    {"explain request", "ID", 1, 1, "Say what a request that failed was answered, and why.",
     NULL, run_explain_request},
    {"explain breaker", "SERVICE[@REGION]", 1, 1,
     "Say why a service is let alone, by which evidence, and what would change it.", NULL,
     run_explain_breaker},
    {"explain endpoint", "SERVICE/NAME[@REGION]", 1, 1, "The same of one endpoint.", NULL,
     run_explain_endpoint},
    {"explain region", "REGION", 1, 1, "Say why a region takes traffic or none.", NULL,
     run_explain_region},
    {"explain node", "NODE", 1, 1, "Say how a node stands with the others.", NULL,
     run_explain_node},
    {"breakers", "", 0, 0, "List what was decided of each service, in each region.", NULL,
     run_breakers_list},
    {"breakers list", "", 0, 0, "List what was decided of each service, in each region.",
     NULL, run_breakers_list},
    {"breakers trip", "SERVICE[@REGION]", 1, 1, "Hold a breaker open.", hold_options,
     run_breakers_trip},
    {"breakers close", "SERVICE[@REGION]", 1, 1, "Hold a breaker closed.", hold_options,
     run_breakers_close},
    {"breakers reset", "SERVICE[@REGION]", 1, 1,
     "End what is held, and forget earlier failures.", NULL, run_breakers_reset},
    {"bans", "", 0, 0, "List the addresses that are shut out.", NULL, run_bans_list},
    {"bans list", "", 0, 0, "List the addresses that are shut out.", NULL, run_bans_list},
    {"bans add", "CIDR", 1, 1, "Shut an address or a network out, for a while.",
     ban_options, run_bans_add},
    {"bans rm", "CIDR", 1, 1, "Let it in again.", NULL, run_bans_remove},
    {"limits", "", 0, 0, "List the rate limits and quotas, with their usage.",
     limit_options, run_limits_list},
    {"limits list", "", 0, 0, "List the rate limits and quotas, with their usage.",
     limit_options, run_limits_list},
    {"health", "", 0, 0, "List the endpoints, and what was decided of them.",
     health_options, run_health_list},
    {"health list", "", 0, 0, "List the endpoints, and what was decided of them.",
     health_options, run_health_list},
    {"health set", "SERVICE/NAME up|down|drain|auto", 2, 2,
     "Say what an endpoint shall count as, for a while.", hold_options, run_health_set},
    {"dashboard", "", 0, 0, "Print an address that shows the node's dashboard, once.", NULL,
     run_dashboard},
    {"doctor", "", 0, 0, "List what somebody should look at, worst first.", NULL,
     run_doctor},
    {"events", "", 0, 0, "List what happened in the cluster, oldest first.", events_options,
     run_events},
    {"top", "", 0, 0, "Show what goes through each gateway given, by route and service.",
     top_options, run_top},
    {"region", "", 0, 0, "List the regions and which of them take traffic.", NULL,
     run_region_list},
    {"region list", "", 0, 0, "List the regions and which of them take traffic.", NULL,
     run_region_list},
    {"region drain", "REGION", 1, 1, "Move a region's traffic away bit by bit.",
     region_drain_options, run_region_drain},
    {"region evacuate", "REGION", 1, 1, "Move a region's traffic away at once.",
     region_options, run_region_evacuate},
    {"region restore", "REGION", 1, 1, "Give a region its traffic back, step by step.",
     region_options, run_region_restore},
    {"drill", "", 0, 0, "List what was rehearsed, and what it showed.", NULL,
     run_drill_list},
    {"drill list", "", 0, 0, "List what was rehearsed, and what it showed.", NULL,
     run_drill_list},
    {"drill run", "KIND", 1, 1,
     "Break something for a while and measure: evacuate, partition, oneway, kill-leader, "
     "disk-stall, blackhole or restore.",
     drill_options, run_drill_run},
    {"drill abort", "ID", 1, 1, "Take back at once what a drill has broken.", NULL,
     run_drill_abort},
    {"drill report", "ID", 1, 1, "Print what a drill has shown; exit 3 if it missed.", NULL,
     run_drill_report},
    {"snapshot save", "FILE", 1, 1, "Save the whole state to a file.", NULL,
     run_snapshot_save},
    {"snapshot inspect", "FILE", 1, 1, "Check a snapshot file and say what is in it.", NULL,
     run_snapshot_inspect},
    {"snapshot restore", "FILE", 1, 1,
     "Make the first node of a new cluster from a snapshot file.", restore_options,
     run_snapshot_restore},
    {"drain", "[NODE]", 0, 1,
     "Send no more clients to this node, or another; it keeps serving.", drain_options,
     run_drain},
    {"undrain", "[NODE]", 0, 1, "Let a drained node be ready again.", ready_options,
     run_undrain},
    {"man", "DIR", 1, 1, "Write manual pages, as into /usr/local/share/man/man1.", NULL,
     run_man},
    {"log level", "[MODULE=LEVEL]", 0, 1,
     "Show how much a node logs, or change it for a while.", log_options, run_log_level},
    {"debug bundle", "", 0, 0, "Save a node's state, without secrets, for support.",
     bundle_options, run_debug_bundle},
    {"context import", "FILE", 1, 1,
     "Add the context of an admin.yaml, with the endpoints of -e if given.",
     context_import_options, run_context_import},
    {"context list", "", 0, 0, "List contexts.", NULL, run_context_list},
    {"context use", "NAME", 1, 1, "Make a context the default.", NULL, run_context_use},
    {"context rm", "NAME", 1, 1, "Forget a context.", NULL, run_context_rm},
    {"completion", "bash|zsh|fish", 1, 1, "Print a completion script for a shell.", NULL,
     run_completion},
    {"version", "", 0, 0, "Print versions.", NULL, run_version},
    {0},
};
