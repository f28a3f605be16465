#!/bin/sh
# Runs one end-to-end test and prints its results in one piece, even if others run in parallel:
# story.sh SECONDS RESULTS_DIRECTORY TEST
set -u
name=$(basename "${3%.sh}")
begun=$(date +%s)
"$(dirname "$0")/one.sh" lines "$1" "$2" "$name" "$3"
shown=$(sed 's/^/  /' "$2/$name.results")
printf '%s\n  # %s took %s s\n' "$shown" "$name" "$(($(date +%s) - begun))"
