# shellcheck shell=bash
# Sourced by tests/bench/proxy.sh: the proxies that ours is compared with, each with one worker and
# an equivalent configuration.
#
#   NAME_write MODE DIR PORT    writes the configuration of nginx, haproxy, h2o into DIR: plain HTTP on PORT, TLS on PORT + 1
#   NAME_run DIR PORT           execs the proxy in the foreground
#   NAME_reload DIR PID         reloads the running proxy's configuration
#
# MODE: `base` (all to the first backend, /canary to backend $canary), `routes` (the file $routes:
# host, prefix, backend), `guard` (an API key, $api_key, and a rate for it that is never reached),
# `policy` (a rate limit per client that is never reached, one added header in each direction, an
# access log), `ha` (three servers, ejected when they fail, with retries). Backends are the ports
# from $origin on; `ha` has the list $ha.

nginx_write() {
    local mode=$1 dir=$2 port=$3 i
    mkdir -p "$dir/temporary"
    {
        cat <<NGINX
worker_processes 1; daemon off; pid $dir/nginx.pid; error_log $dir/error.log error;
events { worker_connections 19000; multi_accept on; use epoll; }
http {
  access_log off; server_tokens off; tcp_nodelay on; sendfile on;
  server_names_hash_max_size 8192; server_names_hash_bucket_size 128;
  keepalive_timeout 75s; keepalive_requests 100000000; client_body_buffer_size 32k;
  client_body_temp_path $dir/temporary/a; proxy_temp_path $dir/temporary/b;
  fastcgi_temp_path $dir/temporary/c; uwsgi_temp_path $dir/temporary/d; scgi_temp_path $dir/temporary/e;
  proxy_http_version 1.1; proxy_set_header Connection ""; proxy_set_header Host \$host;
  proxy_set_header X-Forwarded-For \$remote_addr;
  proxy_buffer_size 16k; proxy_buffers 16 16k; proxy_busy_buffers_size 64k; proxy_max_temp_file_size 0;
  proxy_request_buffering off;
  ssl_certificate $cert; ssl_certificate_key $key; ssl_protocols TLSv1.2 TLSv1.3;
  ssl_session_cache shared:s:20m; ssl_session_tickets on; ssl_buffer_size 16k;
NGINX
        [ "$(id -u)" != 0 ] || echo "user root;" >"$dir/user.conf"
        if [ "$mode" = ha ]; then
            echo "  upstream b0 {"
            for i in "${ha[@]}"; do echo "    server 127.0.0.1:$i max_fails=1 fail_timeout=10s;"; done
            echo "    keepalive 256; keepalive_requests 100000000; }"
            echo "  proxy_next_upstream error timeout http_502 non_idempotent; proxy_connect_timeout 1s;"
        else
            for i in 0 1 2 3 4 5 6 7 8 9; do
                echo "  upstream b$i { server 127.0.0.1:$((origin + i)); keepalive 256; keepalive_requests 100000000; }"
            done
        fi
        if [ "$mode" = routes ]; then
            awk -v port="$port" '
                $1 != host { if (host != "") print "  }"
                    host = $1; printf "  server { listen 127.0.0.1:%d; server_name %s;\n", port, host }
                { printf "    location %s { proxy_pass http://b%d; }\n", $2, $3 }
                END { print "  }" }' "$routes"
        else
            [ "$mode" != policy ] || cat <<NGINX
  limit_req_zone \$binary_remote_addr zone=clients:10m rate=1000000r/s;
  log_format bench '\$remote_addr [\$time_iso8601] "\$request" \$status \$body_bytes_sent \$request_time \$upstream_addr "\$http_user_agent"';
NGINX
            [ "$mode" != guard ] || cat <<NGINX
  map \$http_x_api_key \$consumer { default ""; "$api_key" bench; }
  limit_req_zone \$consumer zone=consumers:10m rate=1000000r/s;
NGINX
            cat <<NGINX
  server {
    listen 127.0.0.1:$port backlog=4096 default_server;
    listen 127.0.0.1:$((port + 1)) ssl http2 backlog=4096 default_server;
    location / { proxy_pass http://b0;
NGINX
            [ "$mode" != policy ] || cat <<NGINX
      limit_req zone=clients burst=100000 nodelay; add_header X-Gateway bench;
      proxy_set_header Connection ""; proxy_set_header Host \$host; proxy_set_header X-Forwarded-For \$remote_addr;
      proxy_set_header X-Request-Source gw; access_log $dir/access.log bench buffer=64k flush=1s;
NGINX
            [ "$mode" != guard ] || cat <<NGINX
      if (\$consumer = "") { return 401; }
      limit_req zone=consumers burst=100000 nodelay;
NGINX
            echo "    }"
            [ "$mode" = ha ] || echo "    location /canary { proxy_pass http://b${canary:-0}; }"
            echo "  }"
        fi
        echo "}"
    } >"$dir/nginx.conf"
    [ ! -f "$dir/user.conf" ] || sed -i '1s/^/user root; /' "$dir/nginx.conf"
}
nginx_run() { exec nginx -c "$1/nginx.conf" -p "$1"; }
nginx_reload() { nginx -c "$1/nginx.conf" -p "$1" -s reload; }

haproxy_write() {
    local mode=$1 dir=$2 port=$3 i
    cat "$cert" "$key" >"$dir/both.pem"
    {
        cat <<HAPROXY
global
  nbthread 1
  maxconn 16000
  no strict-limits
  stats socket $dir/sock mode 600 level admin expose-fd listeners
  tune.ssl.cachesize 20000
  ssl-default-bind-options ssl-min-ver TLSv1.2 prefer-client-ciphers
HAPROXY
        [ "$mode" != policy ] || echo "  log stdout len 1024 format raw local0"
        cat <<HAPROXY
defaults
  mode http
  timeout connect 2s
  timeout client 75s
  timeout server 30s
  timeout http-keep-alive 75s
  http-reuse always
  option http-keep-alive
  backlog 4096
frontend f
  bind 127.0.0.1:$port
  bind 127.0.0.1:$((port + 1)) ssl crt $dir/both.pem alpn h2,http/1.1
HAPROXY
        case $mode in
        routes)
            awk '{ print $1 $2, "b" $3 }' "$routes" >"$dir/routes.map"
            echo "  use_backend %[base,map_beg($dir/routes.map,b0)]"
            ;;
        guard)
            cat <<HAPROXY
  stick-table type string len 32 size 1m expire 60s store http_req_rate(1s)
  http-request deny deny_status 401 unless { req.hdr(x-api-key) -m str $api_key }
  http-request track-sc0 req.hdr(x-api-key)
  http-request deny deny_status 429 if { sc_http_req_rate(0) gt 100000000 }
HAPROXY
            ;;
        policy)
            cat <<'HAPROXY'
  log global
  log-format '%ci [%tr] "%HM %HU %HV" %ST %B %Ta %s'
  stick-table type ip size 1m expire 60s store http_req_rate(1s)
  http-request track-sc0 src
  http-request deny deny_status 429 if { sc_http_req_rate(0) gt 100000000 }
  http-request set-header X-Request-Source gw
  http-response set-header X-Gateway bench
HAPROXY
            ;;
        esac
        echo "  http-request set-header X-Forwarded-For %[src]"
        [ "$mode" != base ] || echo "  use_backend b${canary:-0} if { path_beg /canary }"
        echo "  default_backend b0"
        if [ "$mode" = ha ]; then
            cat <<'HAPROXY'
backend b0
  balance roundrobin
  retries 3
  option redispatch 1
  retry-on conn-failure empty-response response-timeout
  default-server check inter 500ms fall 2 rise 2 observe layer4 error-limit 1 on-error mark-down
HAPROXY
            for i in "${ha[@]}"; do echo "  server s$i 127.0.0.1:$i"; done
        else
            for i in 0 1 2 3 4 5 6 7 8 9; do printf 'backend b%d\n  server s%d 127.0.0.1:%d\n' $i $i $((origin + i)); done
        fi
    } >"$dir/haproxy.cfg"
}
haproxy_run() { exec haproxy -W -db -f "$1/haproxy.cfg" >"$1/access.log"; }
haproxy_reload() { kill -USR2 "$2"; }

h2o_write() {
    local mode=$1 dir=$2 port=$3 i
    {
        [ "$(id -u)" != 0 ] || echo "user: root"
        cat <<H2O
num-threads: 1
max-connections: 16000
pid-file: $dir/h2o.pid
error-log: $dir/error.log
http1-request-timeout: 75
proxy.timeout.keepalive: 60000
proxy.preserve-host: ON
listen:
  host: 127.0.0.1
  port: $port
listen:
  host: 127.0.0.1
  port: $((port + 1))
  ssl:
    certificate-file: $cert
    key-file: $key
    minimum-version: TLSv1.2
H2O
        [ "$mode" != policy ] || cat <<H2O
access-log:
  path: $dir/access.log
  format: '%h [%t] "%r" %s %b %{duration}x "%{User-agent}i"'
header.set: "X-Gateway: bench"
H2O
        echo "hosts:"
        if [ "$mode" = routes ]; then
            awk -v origin="$origin" '
                $1 != host { host = $1; printf "  \"%s\":\n    paths:\n", host }
                { printf "      \"%s\":\n        proxy.reverse.url: http://127.0.0.1:%d%s\n", $2, origin + $3, $2 }' "$routes"
        else
            cat <<H2O
  default:
    paths:
      /:
        proxy.reverse.url: http://127.0.0.1:$origin/
      /canary:
        proxy.reverse.url: http://127.0.0.1:$((origin + ${canary:-0}))/canary
H2O
        fi
    } >"$dir/h2o.conf"
}
# Only its master takes a new configuration.
h2o_run() { exec h2o -m "$([ "$workload" = W10 ] && echo master || echo worker)" -c "$1/h2o.conf"; }
h2o_reload() { kill -HUP "$2"; }

# What a peer has no way to do, it is not measured at; h2o has no rate limit, and W9 says so.
peer_can() { # NAME WORKLOAD
    case $1:$2 in
    floor:W1 | floor:W2 | floor:W3 | floor:W4 | floor:W5 | floor:W5r | floor:W8 | floor:W8t | floor:latency) return 0 ;;
    ring_floor:W1 | ring_floor:W3) return 0 ;;
    floor:* | ring_floor:* | h2o:W9 | h2o:policies | h2o:W11) return 1 ;;
    esac
}
