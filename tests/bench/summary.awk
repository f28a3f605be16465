#!/usr/bin/awk -f
# summary.awk: the rounds of a workload, as proxy.sh writes them, in one line each: medians, the cheapest round, and what
# became of `gw` and its kin beside each of the others. -v workload=NAME.
function median(list, n,    i, j, t) {
    for (i = 2; i <= n; i++)
        for (j = i; j > 1 && list[j] < list[j - 1]; j--) { t = list[j]; list[j] = list[j - 1]; list[j - 1] = t }
    return n == 0 ? 0 : n % 2 ? list[(n + 1) / 2] : (list[n / 2] + list[n / 2 + 1]) / 2
}
function column(name, which,    r, n, list) {
    n = 0
    for (r = 1; r <= last; r++) if ((name, r, which) in value) list[++n] = value[name, r, which]
    return median(list, n)
}
function ratio(label, ours, theirs,    r, n, list) {
    n = 0
    for (r = 1; r <= last; r++)
        if (value[theirs, r, 4] > 0 && value[ours, r, 4] > 0) list[++n] = value[ours, r, 4] / value[theirs, r, 4]
    if (n > 0) printf "RATIO %s %s %.2f\n", label, theirs, median(list, n)
}
$1 == workload {
    if (!($2 in seen)) { seen[$2] = 1; names[++count] = $2 }
    if ($3 > last) last = $3
    for (i = 4; i <= 12; i++) value[$2, $3, i] = $i
    errors[$2] += $11
    if (!($2 in least) || $4 < least[$2]) least[$2] = $4
}
END {
    for (i = 1; i <= count; i++) {
        name = names[i]
        printf "%s %s: %.2f us/request (user %.2f, system %.2f), quietest %.2f, core %.2f, p50 %d us, p99 %d us, errors %d, %d KiB\n",
            workload, name, column(name, 4), column(name, 5), column(name, 6), least[name], column(name, 8),
            column(name, 9), column(name, 10), errors[name], column(name, 12)
    }
    for (i = 1; i <= count; i++) {
        name = names[i]
        if (workload == "workers") { if (name == "two-workers") ratio("workers", "two-workers", "gw") }
        else if (name ~ /^gw-/) ratio(workload substr(name, 3), name, "W1")
        else if (name != "gw") ratio(workload, "gw", name)
        if (name == "nginx" || name == "haproxy") {
            ratio(workload "-epoll", "epoll", name)
            ratio(workload "-ring_floor", "ring_floor", name)
        }
    }
}
