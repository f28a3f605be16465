/* Entries for the option tables of commands that share them. files.h reads the options
 * for files, and submit.h those of a change. */
#ifndef GW_CLI_CORE_OPTIONS_H
#define GW_CLI_CORE_OPTIONS_H

#include "cli/core/command.h"

#define OPTIONS_FILES                                                           \
    {"--file", 'f', "PATH",                                                     \
     "Read this file or directory, or - for standard input. May be repeated."}, \
    {                                                                           \
        "--recursive", 'R', NULL,                                               \
            "Read the subdirectories of each -f too, except hidden ones."       \
    }

#define OPTION_SELECTOR                                                           \
    {                                                                             \
        "--selector", 'l', "SELECTOR",                                            \
            "Match all of these labels, as team=apps,tier!=web. May be repeated." \
    }

#define OPTIONS_VARIABLES                                                        \
    {"--env", 0, "NAMES",                                                        \
     "Substitute these comma-separated environment variables as well as GW_*."}, \
    {                                                                            \
        "--no-env", 0, NULL, "Substitute no environment variables."              \
    }

#define OPTION_STRICT                                    \
    {                                                    \
        "--strict", 0, NULL, "Treat warnings as errors." \
    }

#define OPTIONS_CHANGE                                                                     \
    {"--dry-run", 0, NULL, "Check the change and print it, without applying it."},         \
        {"--if-revision", 0, "R",                                                          \
         "Fail if an affected object changed after this revision."},                       \
        {"--wait", 0, "SCOPE",                                                             \
         "Wait for quorum (committed), or region or all (served by every live node "       \
         "there) (default: quorum)."},                                                     \
        {"--request-id", 0, "ID",                                                          \
         "Set an idempotency key: the change is applied once, however often it is sent."}, \
    {                                                                                      \
        "--message", 'm', "TEXT", "Record this message in the history."                    \
    }

#endif
