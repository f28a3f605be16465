# shellcheck shell=bash
# Sourced by stories after cluster.sh: one node that lives through reloads and upgrades.
#
#   life_start WORKERS          founds and starts node 1, from a program of its own in $dir/bin
#   life_settings WORKERS [DRAIN]  writes gwd.yaml anew; the node reads it after HUP, or the next process
#   life_program FILE           puts another program in its place
#   life_upgrade                USR2: true once another process holds the node, leads and is up; ${pid[1]} is its pid,
#                               ${olds[@]} has those before
#   life_ended PID…             they are gone
olds=()

life_settings() {
    cp "$dir/gwd.yaml" "${data[1]}/gwd.yaml"
    printf 'workers: %s\ndrain: %s\n' "$1" "${2:-{delay: 1s, wait: 5s\}}" >>"${data[1]}/gwd.yaml"
}

life_program() { cp "$1" "$dir/bin/next" && mv "$dir/bin/next" "$dir/bin/gwd"; }

life_start() {
    nodes=1
    mkdir "$dir/bin" && life_program "$GW_BIN/gwd"
    node_init 1 || { not_ok "found a cluster"; return 1; }
    cp "${data[1]}/gwd.yaml" "$dir/gwd.yaml"
    life_settings "$@"
    "$dir/bin/gwd" --data-dir "${data[1]}" >>"${data[1]}.log" 2>&1 &
    pid[1]=$!
    wait_until 15 node_is_up 1 && wait_until 15 leads 1 || { not_ok "the node starts"; return 1; }
}

life_holder() { cat "${data[1]}/lock"; }
life_is_upgraded() { [ "$(life_holder)" != "$1" ] && node_is_up 1 && leads 1; }
life_upgrade() {
    local old=${pid[1]}
    life_program "$GW_BIN/gwd"
    kill -USR2 "$old"
    wait_until 20 life_is_upgraded "$old" || return 1
    pid[1]=$(life_holder)
    olds+=("$old")
}

life_ended() {
    local i
    for i in "$@"; do ! kill -0 "$i" 2>/dev/null || return 1; done
}

# lacks_cpus COUNT: true, and said by skip, once the node has refused so many workers for its control group's share.
lacks_cpus() {
    grep -aq "more workers than the control group has CPUs.*\"workers\":$1," "${data[1]}.log" && skip "$1 workers" "the control group has fewer CPUs"
}
