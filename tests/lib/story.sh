#!/bin/sh
# Runs one story and shows its results at once, whatever runs beside it: story.sh SECONDS RESULTS_DIRECTORY STORY
set -u
name=$(basename "${3%.sh}")
begun=$(date +%s)
"$(dirname "$0")/one.sh" lines "$1" "$2" "$name" "$3"
shown=$(sed 's/^/  /' "$2/$name.results")
printf '%s\n  # %s took %s s\n' "$shown" "$name" "$(($(date +%s) - begun))"
