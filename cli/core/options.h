/* Entries for the option tables of commands that share them. files.h reads the options
 * for files, and submit.h those of a change. */
#ifndef GW_CLI_CORE_OPTIONS_H
#define GW_CLI_CORE_OPTIONS_H

#include "cli/core/command.h"

#define OPTIONS_FILES                                                     \
    {"--file", 'f', "PATH",                                               \
     "A file, a directory, or - for standard input. May be repeated."},   \
    {                                                                     \
        "--recursive", 'R', NULL,                                         \
            "Read the subdirectories of each -f too, except hidden ones." \
    }

#define OPTION_SELECTOR                                                           \
    {                                                                             \
        "--selector", 'l', "SELECTOR",                                            \
            "Match all of these labels, as team=apps,tier!=web. May be repeated." \
    }

#define OPTIONS_VARIABLES                                                                \
    {"--env", 0, "NAMES", "Environment variables to fill in beside GW_*, with commas."}, \
    {                                                                                    \
        "--no-env", 0, NULL, "Fill in no environment variables."                         \
    }

#define OPTION_STRICT                                    \
    {                                                    \
        "--strict", 0, NULL, "Treat warnings as errors." \
    }

#define OPTIONS_CHANGE                                                        \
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

#endif
