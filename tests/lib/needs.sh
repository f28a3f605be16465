# shellcheck shell=sh
# The packages that each step of `./run test` and `./run lint` needs, in the format of needs_of in ./run.

test_needs() { # STEPS
    for step in $1; do
        case $step in
        unit*) needs_unit ;;
        sim*) echo lib cmocka libcmocka-dev libcmocka-dev ;;
        e2e-quick) needs_e2e_quick ;;
        e2e*) needs_e2e ;;
        interop-quick) needs_interop_quick ;;
        interop)
            needs_interop_quick
            echo cmd java default-jre-headless default-jre-headless
            echo file /usr/share/tomcat10/bin/bootstrap.jar tomcat10-common tomcat10-common
            ;;
        asan-unit | fuzz-corpus) needs_unit ;;
        asan | tsan | fields) needs_unit; needs_e2e ;;
        fuzz)
            echo lib cmocka libcmocka-dev libcmocka-dev
            echo cmd clang clang clang
            echo rt fuzzer libclang-rt-14-dev libclang-rt-19-dev
            ;;
        lab) needs_lab ;;
        jepsen*) needs_jepsen ;;
        browser)
            needs_scripts
            echo cmd go golang-go golang-go
            echo cmd chromium chromium chromium
            echo cmd chromedriver chromium-driver chromium-driver
            ;;
        docker) needs_docker ;;
        package) needs_package ;;
        lint)
            needs_unit
            echo lib fuse3 libfuse3-dev libfuse3-dev
            for tool in clang clang-format clang-tidy shellcheck flake8; do echo cmd $tool $tool $tool; done
            echo cmd node nodejs nodejs
            echo cmd go golang-go golang-go
            ;;
        esac
    done
}

needs_unit() {
    echo lib cmocka libcmocka-dev libcmocka-dev
    echo llhttp llhttp node-llhttp libllhttp-dev
}

# What the helpers in tests/lib call.
needs_scripts() {
    for tool in bash curl jq openssl xxd faketime; do echo cmd $tool $tool $tool; done
    echo cmd ps procps procps
    echo lib cmocka libcmocka-dev libcmocka-dev
}

needs_e2e_quick() {
    needs_scripts
    echo cmd nghttp nghttp2-client nghttp2-client
    echo cmd ip iproute2 iproute2
    echo cmd groff groff-base groff-base
    echo cmd dig bind9-dnsutils bind9-dnsutils
}

needs_e2e() {
    needs_e2e_quick
    for tool in strace wrk prometheus git; do echo cmd $tool $tool $tool; done
    echo py jsonschema python3-jsonschema python3-jsonschema
    echo py yaml python3-yaml python3-yaml
    echo cmd go golang-go golang-go
}

# apache2-bin, python3-gunicorn and tomcat10-common contain no system service. ./run disables those of nginx and HAProxy.
needs_interop_quick() {
    cat <<'NEEDS'
file /usr/sbin/nginx nginx nginx
file /usr/sbin/haproxy haproxy haproxy
file /usr/sbin/apache2 apache2-bin apache2-bin
file /usr/lib/git-core/git-http-backend git git
file /usr/share/nodejs/ws node-ws node-ws
cmd node nodejs nodejs
cmd curl curl curl
cmd go golang-go golang-go
py http.server python3 python3
py grpc python3-grpcio python3-grpcio
py gunicorn python3-gunicorn python3-gunicorn
py h2 python3-h2 python3-h2
py requests python3-requests python3-requests
py websocket python3-websocket python3-websocket
NEEDS
}

needs_lab() {
    needs_scripts
    echo cmd ip iproute2 iproute2
    echo cmd nft nftables nftables
}

needs_jepsen() {
    needs_lab
    cat <<'NEEDS'
cmd go golang-go golang-go
cmd strace strace strace
cmd fusermount3 fuse3 fuse3
lib fuse3 libfuse3-dev libfuse3-dev
NEEDS
}

# The container engine is never installed. Without one these tests are skipped and need nothing.
needs_docker() {
    docker info >/dev/null 2>&1 || return 0
    needs_lab
    echo cmd go golang-go golang-go
    docker compose version >/dev/null 2>&1 || echo cmd docker-compose docker-compose docker-compose
    docker image inspect debian:trixie-slim >/dev/null 2>&1 || echo cmd debootstrap debootstrap debootstrap
}

needs_package() {
    needs_scripts
    echo cmd ip iproute2 iproute2
    for tool in debootstrap git lintian; do echo cmd $tool $tool $tool; done
}
