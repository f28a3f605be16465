# shellcheck shell=bash
# A single node for tests of reloads and upgrades. Source it after cluster.sh.
#
#   life_start WORKERS             creates and starts node 1 from its own copy of gwd in $dir/bin
#   life_settings WORKERS [DRAIN]  rewrites gwd.yaml; it is read on SIGHUP or by the next process
#   life_program FILE              replaces that copy of gwd
#   life_upgrade                   sends SIGUSR2; true once a new process runs the node, leads and is up;
#                                  ${pid[1]} is its pid, and ${olds[@]} has the earlier ones
#   life_ended PID…                true if these processes have exited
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

# lacks_cpus COUNT: if the node rejected COUNT workers because of its cgroup CPU quota, reports a
# skip and returns true.
lacks_cpus() {
    grep -aq "more workers than the control group has CPUs.*\"workers\":$1," "${data[1]}.log" && skip "$1 workers" "the control group has fewer CPUs"
}
