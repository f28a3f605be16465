# shellcheck shell=bash
# Drives headless Chromium through WebDriver. Source it after cluster.sh.
#
#   browser_open                 false when it is not installed; its profile is in $dir
#   browse URL                   opens the URL
#   page SCRIPT                  runs the body of a function in the page, and prints what it returns
#   shows SCRIPT                 whether it returns true
#   browser_size WIDTH HEIGHT
#   browser_shot FILE            the whole page, as PNG
#   browser_complaints           console errors since the last call: policy violations and exceptions

browser_ask() { # METHOD PATH [BODY]
    curl -s --max-time 30 -X "$1" -H 'content-type: application/json' ${3:+-d "$3"} "$browser_at$2" | jq -c .value
}

# shellcheck disable=SC2154 # dir is cluster_open's
browser_open() {
    local port arguments
    type chromedriver chromium >/dev/null 2>&1 || return 1
    port=$(ports 1)
    HOME=$dir chromedriver --port="$port" >"$dir/chromedriver.log" 2>&1 &
    browser_at=http://127.0.0.1:$port
    wait_until 20 browser_is_up || return 1
    arguments='"--headless=new", "--no-sandbox", "--disable-gpu", "--disable-dev-shm-usage", "--no-first-run", "--hide-scrollbars",
        "--disable-background-networking", "--disable-component-update"'
    browser_at=$browser_at/session/$(browser_ask POST /session '{"capabilities": {"alwaysMatch": {"browserName": "chrome", "acceptInsecureCerts": true,
        "goog:loggingPrefs": {"browser": "ALL"}, "goog:chromeOptions": {"args": ['"$arguments"']}}}}' | jq -r .sessionId)
}
browser_is_up() { curl -s "$browser_at/status" | is_true .value.ready; }
browser_close() { browser_ask DELETE '' >/dev/null; }

browse() { browser_ask POST /url "$(jq -n --arg url "$1" '{url: $url}')" >/dev/null; }
page() { browser_ask POST /execute/sync "$(jq -n --arg script "$1" '{script: $script, args: []}')"; }
shows() { [ "$(page "$1")" = true ]; }
browser_size() { browser_ask POST /window/rect "{\"width\": $1, \"height\": $2}" >/dev/null; }
browser_shot() { browser_ask GET /screenshot | jq -r . | base64 -d >"$1"; }
browser_complaints() { browser_ask POST /se/log '{"type": "browser"}' | jq -r '.[] | select(.level == "SEVERE" or .level == "WARNING") | .message'; }
