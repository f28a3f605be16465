#!/bin/sh
# The program of the container `wan` (gw-wan in the image). It routes for every region and connects each pair of regions
# with the lab's link emulator (tests/lab/link.c). It delays and drops packets, so TCP at both ends sees a real WAN.
#
#   gw-wan route             create the links and run the emulator
#   gw-wan cut REGION REGION silently drop all packets between two regions
#   gw-wan heal              undo all cuts
#
# GW_REGIONS ("eu=10.87.1 us=10.87.2": each a /24 whose router is .254), GW_LINKS ("eu-us=40": one-way delay in ms),
# GW_JITTER (maximum extra delay in ms), GW_LOSS (percent, in each direction)
#
# The link eu-us consists of the devices eu-us and us-eu. A packet that enters one leaves the other and is routed again.
# The route into a link is therefore in a table that applies only to packets from that region's network.
set -eu

die() { printf 'gw-wan: %s\n' "$*" >&2; exit 2; }

net_of() { # REGION
    for region in $GW_REGIONS; do [ "${region%=*}" != "$1" ] || { echo "${region#*=}"; return; }; done
    die "there is no region '$1'; there are: $GW_REGIONS"
}
table_of() { echo $((100 + ${1##*.})); } # NET
scaled() { awk -v value="$1" -v by="$2" 'BEGIN { printf "%d", value * by }'; }

router_new() { # NET
    device=$(ip -o route show "$1.0/24" | cut -d ' ' -f 3)
    ip address add "$1.254/24" dev "$device"
    ip rule add priority 200 iif "$device" table "$(table_of "$1")"
}

# All link ends share one MAC address and use no ARP, so the receiving end accepts every frame.
end_new() { # FROM TO
    from=$(net_of "$1")
    to=$(net_of "$2")
    ip tuntap add "$1-$2" mode tap
    ip link set "$1-$2" address 02:00:00:00:00:01 arp off up
    ip route add "$to.0/24" dev "$1-$2" table "$(table_of "$from")"
}

case ${1:-}/$# in
route/1)
    ip route flush exact 0.0.0.0/0 # Docker's default route points to this container
    echo 0 >/run/settings
    set --
    for link in $GW_LINKS; do
        pair=${link%=*}
        a=${pair%-*} b=${pair#*-}
        end_new "$a" "$b"
        end_new "$b" "$a"
        for way in ab ba; do
            echo "$# $way $(scaled "${link#*=}" 1000) $(scaled "${GW_JITTER:-0}" 1000) $(scaled "${GW_LOSS:-0}" 10000) 0"
        done >>/run/settings
        set -- "$@" "./$a-$b/./$b-$a"
    done
    for each in $GW_REGIONS; do router_new "${each#*=}"; done
    exec gw-link /run/settings /run/now "$@" ;;
cut/3)
    [ -e "/sys/class/net/$2-$3" ] || die "there is no link between '$2' and '$3'; there are: $GW_LINKS"
    for end in "$2-$3" "$3-$2"; do
        ip rule show priority 100 iif "$end" | grep -q . || ip rule add priority 100 iif "$end" blackhole
    done ;;
heal/1)
    while ip rule show priority 100 | grep -q .; do ip rule del priority 100; done ;;
*)
    die "usage: gw-wan route | cut REGION REGION | heal" ;;
esac
