#!/usr/bin/awk -f
# aims.awk: what proxy.sh printed, beside what is aimed at: a row for each aim of which something was measured. A peer that
# was left out leaves its aim out, rather than making it look met.
function row(workload, what, figure, most, format) {
    if (figure == "") return
    if (!rows++) printf "\n%-10s %-42s %9s %9s\n", "workload", "measure", "ours", "at most"
    printf "%-10s %-42s " format " " format "  %s\n", workload, what, figure, most, (figure + 0 <= most ? "met" : "MISSED")
}
function by(workload, peer, what, most) { row(workload, "CPU by " what, ratio[workload, peer], most, "%9.2f") }
function worse_ratio(workload,    nginx, haproxy) {
    nginx = ratio[workload, "nginx"]; haproxy = ratio[workload, "haproxy"]
    return nginx == "" || haproxy == "" ? "" : nginx + 0 > haproxy + 0 ? nginx : haproxy
}
function by_better(workload, most) { row(workload, "CPU by the better of nginx and HAProxy", worse_ratio(workload), most, "%9.2f") }
# Where `auto` fell back to epoll, there is no figure for io_uring.
function by_backend(workload, most,    epoll, ring, least) {
    epoll = worse_ratio(workload "-epoll"); ring = backend[workload ":"] == "io_uring" ? worse_ratio(workload) : ""
    if (epoll == "") return
    least = worse_ratio(workload "-ring_floor")
    if (!backend_rows++)
        printf "CPU per request, by the better of nginx and HAProxy\n%-10s %9s %9s %10s %9s\n", "workload", "epoll", "io_uring",
            "ring_floor", "at most"
    printf "%-10s %9.2f %9s %10s %9.2f  %s\n", workload, epoll, (ring == "" ? "-" : ring), (least == "" ? "-" : least), most,
        (ring == "" ? "io_uring is not available" : ring + 0 <= most ? "met" : "MISSED")
}
function by_all(workload, most, of_floor) { by_better(workload, most); by(workload, "floor", "the floor", of_floor) }
# Quartiles overlap, or ours are lower: our first is not above their third.
function by_quartiles(peer) {
    if (peer in third) row("latency", "p99, us: our first quartile, " peer "'s third", first["gw"], third[peer], "%9d")
    if (peer in third) row("latency", "the same with epoll", first["epoll"], third[peer], "%9d")
}
$1 == "RATIO" { ratio[$2, $3] = $4 }
/^W[0-9]+: gw uses / { backend[$1] = $4 }
/^W8t? gw: [0-9]+ bytes/ { bytes[$1] = $3 }
/^W1[01] gw round [0-9]+: -?[0-9]+ / { failed[$1] += $5 > 0 ? $5 : 0 }
/^W10 gw: p99 / { reload = $4 }
/^policies: .* us a request more/ { price = $2 }
/^latency [a-z0-9_]+: p50 / { sub(":", "", $2); split($7, p99, "/"); first[$2] = p99[1]; third[$2] = p99[3] + 0 }
END {
    by_all("W1", 0.85, 1.10)
    by_all("W2", 0.80, 1.25)
    by_all("W3", 0.80, 1.25)
    by_all("W4", 0.90, 1.20)
    by_all("W5", 0.95, 1.12)
    by_all("W5r", 0.95, 1.12)
    by_better("W6", 0.85)
    by("W6", "W1", "our own W1", 1.05)
    by("W6-100000", "W1", "our own W1", 1.05)
    by("W7", "nginx", "nginx", 0.75)
    by("W7", "haproxy", "HAProxy", 1.00)
    row("W8", "bytes of an idle connection", bytes["W8"], 1000, "%9d")
    row("W8t", "bytes of an idle connection in TLS", bytes["W8t"], 16000, "%9d")
    by_better("W9", 0.85)
    by("W9", "W1", "our own W1", 1.10)
    row("W10", "failed requests", failed["W10"], 0, "%9d")
    row("W10", "p99 by the quiet one", reload, 1.5, "%9.2f")
    row("W11", "errors that clients see", failed["W11"], 0, "%9d")
    row("policies", "us of CPU more than W1", price, 3, "%9.2f")
    by("observe", "W1", "our own W1", 1.15)
    by_quartiles("nginx")
    by_quartiles("haproxy")
    by("workers", "gw", "one worker's (two cores: 1.8 times)", 1.11)
    if (rows) print ""
    by_backend("W1", 0.70)
    by_backend("W3", 0.72)
    by_backend("W4", 0.68)
    by_backend("W7", 0.65)
    by_backend("W9", 0.72)
    if (backend_rows) print ""
}
