#!/usr/bin/env bash
# The dashboard in Chromium: an operator logs in, sees traffic, sees an upstream being ejected and
# why, and looks up a request's route. Markup in names is shown as text, and the page has read-only
# access.
. "$GW_ROOT/tests/lib/tap.sh"
. "$GW_ROOT/tests/lib/cluster.sh"
. "$GW_ROOT/tests/lib/browser.sh"
cluster_open
type chromium chromedriver >/dev/null 2>&1 || { skip "the dashboard in a browser" "no chromium or chromedriver here; ./run setup browser"; exit 0; }
upstream_start sick-1
cluster_start 1 || exit 1
at=https://127.0.0.1:${admin[1]}
hostile='<img src=x onerror=document.title=1>'
cat >"$dir/all.yaml" <<YAML
apiVersion: gw/v1
kind: Listener
metadata: {name: http}
spec: {bind: "127.0.0.1:${proxy[1]}"}
---
apiVersion: gw/v1
kind: Service
metadata: {name: sick}
spec: {endpoints: [{name: sick-1, address: "127.0.0.1:${upstream_port[sick-1]}"}], breaker: {window: 3s}}
---
apiVersion: gw/v1
kind: Route
metadata: {name: shop}
spec: {match: {path: {prefix: /}}, service: sick}
YAML
expect 0 "the configuration is applied" gw 1 apply -f "$dir/all.yaml" --wait all
while :; do curl -s -m 1 -o /dev/null "http://127.0.0.1:${proxy[1]}/"; done &

status() { curl -sk -o "$dir/out" -w '%{http_code}' "$@"; }
is() { [ "$1" = "$2" ]; }
check "an unauthenticated request for the dashboard gets 401" is "$(status "$at/ui/")" 401
check "an unauthenticated request for a script gets 401" is "$(status "$at/ui/page.js")" 401
check "an unauthenticated API request gets 401" is "$(status "$at/v1/doctor")" 401
check "an oversized login body gets 413" is "$(head -c 100000 /dev/zero | status --data-binary @- "$at/ui/login")" 413
check "an invalid login code gets 403" is "$(status -d code=0000 "$at/ui/login")" 403

url=$(gw 1 dashboard -q)
code=${url#*#}
cookie=$(curl -sk -o /dev/null -D - -d "code=$code" "$at/ui/login" | sed -n 's/^set-cookie: \([^;]*\);.*/\1/p')
check "a code opens once" is "$(status -d "code=$code" "$at/ui/login")" 403
check "with its cookie one may look" is "$(status -H "cookie: $cookie" "$at/v1/doctor")" 200
check "and not write" is "$(status -H "cookie: $cookie" -X DELETE "$at/v1/resources/route/shop")" 403
check "nor take what the page does not show" is "$(status -H "cookie: $cookie" "$at/v1/snapshot")" 403
socket() { status --unix-socket "${data[1]}/admin.sock" "$@"; }
check "a cross-origin write over the admin socket gets 403" is \
    "$(socket -H 'origin: https://evil.example' -X DELETE http://localhost/v1/resources/route/shop)" 403
status -H "cookie: $cookie" -X POST "$at/ui/logout" >/dev/null
check "the session cookie gets 401 after logout" is "$(status -H "cookie: $cookie" "$at/v1/doctor")" 401

browser_open || { not_ok "the browser starts"; tail -n 20 "$dir/chromedriver.log"; exit 1; }
browse "$(gw 1 dashboard -q)"
check "the address logs in, and the page fills" wait_until 20 shows 'return document.querySelectorAll("#members tr").length === 1'
check "no code stays in the address" shows 'return location.hash === "" && location.pathname === "/ui/"'
check "traffic is told as it comes" wait_until 20 shows 'return parseFloat(document.querySelector("#routes td")?.innerText) > 0'
route unasked /unasked | sed 's/service: hello/service: sick/' | apply 1 -q
check "the dashboard lists a route without traffic" wait_until 20 shows \
    'return [...document.querySelectorAll("#routes th")].some((name) => name.innerText === "unasked")'
kill -9 "${upstream_pid[sick-1]}"
check "an upstream that is cut off stands first" wait_until 40 shows \
    'return /sick: breaker (open|half-open)/.test(document.querySelector("#troubles").innerText)'
check "the doctor's finding is listed too" wait_until 20 shows \
    'return /service\/sick\s+no healthy endpoint/.test(document.querySelector("#troubles").innerText)'
check "with the evidence" wait_until 10 shows 'return /eu-1 saw \d+ of \d+ requests fail/.test(document.querySelector("#upstreams").innerText)'
check "and when" shows 'return / open from/.test(document.querySelector(".timeline").getAttribute("aria-label"))'

page 'document.querySelector("#url").value = "http://any.example/cart"; document.querySelector("#explain button").click()' >/dev/null
check "a request is explained" wait_until 10 shows 'return /shop/.test(document.querySelector("#answer").innerText)'

# What an operator writes is told to all others.
gw 1 --yes breakers trip sick --for 1m --reason "$hostile" >/dev/null
is_foretold() { gw 1 explain GET http://any.example/cart | grep -q '503 breaker_open'; }
check "explain knows that the service is cut off" wait_until 10 is_foretold
check "a reason that is markup is shown as it is" wait_until 10 shows "return ['#troubles', '#upstreams']
    .every((part) => document.querySelector(part).innerText.includes('$hostile'))"
check "and makes nothing" shows 'return document.querySelectorAll("img, main script, main style").length === 0 && document.title !== "1"'
width='Number(document.querySelector(".timeline rect:last-child").getAttribute("width"))'
check "the timeline goes on while nothing happens" wait_until 30 shows "return $width > 5"

# What axe would find, as far as it can be asked in a few lines.
check "each field has a label, each table a caption, each picture words" shows '
    return [...document.querySelectorAll("input, select, textarea")].every((field) => field.labels.length > 0)
        && [...document.querySelectorAll("table")].every((table) => table.caption)
        && [...document.querySelectorAll("svg[role=img]")].every((picture) => picture.getAttribute("aria-label"))
        && [...document.querySelectorAll("button, summary")].every((button) => button.innerText.trim())'
check "headings skip no level, ids are single, there is one main" shows '
    const levels = [...document.querySelectorAll("h1, h2, h3")].map((heading) => Number(heading.tagName[1]));
    const ids = [...document.querySelectorAll("[id]")].map(({ id }) => id);
    return levels[0] === 1 && levels.every((level, i) => i === 0 || level <= levels[i - 1] + 1)
        && new Set(ids).size === ids.length && document.querySelectorAll("main").length === 1 && document.documentElement.lang === "en"'
contrast='
    const canvas = document.createElement("canvas").getContext("2d", { willReadFrequently: true });
    const light = (color) => { canvas.fillStyle = color; canvas.fillRect(0, 0, 1, 1);
        const [r, g, b] = [...canvas.getImageData(0, 0, 1, 1).data].map((c) => (c /= 255) <= 0.04045 ? c / 12.92 : ((c + 0.055) / 1.055) ** 2.4);
        return 0.2126 * r + 0.7152 * g + 0.0722 * b; };
    const ground = (node) => { for (; node; node = node.parentElement) { const color = getComputedStyle(node).backgroundColor; if (color !== "rgba(0, 0, 0, 0)") return color; } return "white"; };
    return [...document.querySelectorAll("body *")].filter((node) => node.checkVisibility() && [...node.childNodes].some((child) => child.nodeType === 3 && child.data.trim()))
        .map((node) => { const [a, b] = [light(getComputedStyle(node).color), light(ground(node))].sort((a, b) => b - a); return [(a + 0.05) / (b + 0.05), node.tagName + " " + node.innerText]; })
        .filter(([ratio]) => ratio < 4.5)'
pale() { [ "$(page "$contrast")" = '[]' ] || { note "$(page "$contrast")"; return 1; }; }
# Pictures for people to look at, beside the logs.
shots=$GW_ROOT/build/results/browser
mkdir -p "$shots"
browser_size 1280 1900
browser_shot "$shots/dashboard.png"
check "text stands out from its ground" pale
browser_ask POST /goog/cdp/execute '{"cmd": "Emulation.setEmulatedMedia", "params": {"features": [{"name": "prefers-color-scheme", "value": "dark"}]}}' >/dev/null
check "in the dark, too" pale
browser_ask POST /goog/cdp/execute '{"cmd": "Emulation.setDeviceMetricsOverride", "params": {"width": 360, "height": 740, "deviceScaleFactor": 1, "mobile": true}}' >/dev/null
check "on a phone nothing stands out at the side" shows 'return document.documentElement.scrollWidth <= 360'
browser_shot "$shots/dashboard-phone.png"

# The 401 is that of the page that the address opens first: the form.
complaints=$(browser_complaints | grep -v 'status of 401')
check "the browser has nothing to complain of" is "$complaints" ""
note "$complaints"

is_old() { shows "return document.body.classList.contains('old') === $1 && /$2/.test(document.querySelector('#seen').innerText)"; }
node_pause 1
check "a node that is silent is missed" wait_until 20 is_old true 'No update from this node'
node_resume 1
check "and the page goes on when it is back" wait_until 20 is_old false 'The leader is eu-1'
node_kill 1
node_start 1
check "after a restart it asks for a new login" wait_until 30 shows 'return /session has ended/.test(document.querySelector("#seen").innerText)'
browse about:blank
browse "$(gw 1 dashboard -q)"
check "and with one it fills again" wait_until 20 is_old false 'The leader is eu-1'
browser_close
tap_end
