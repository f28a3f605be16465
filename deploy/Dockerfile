# One image for nodes (`gw-node`), the command line (`gwctl`), sample upstreams (`upstream`) and the links between
# sample regions (`gw-link`, with iproute2). Debian 13.
#
#   docker build -f deploy/Dockerfile -t quorumgate:dev .       or deploy/image.sh, where no image can be pulled
#
# Build dependencies are installed only if the base image lacks them. Where a build cannot reach Debian's packages,
# deploy/image.sh supplies base images that already have them.
ARG BUILDER=debian:trixie-slim
ARG RUNTIME=debian:trixie-slim

FROM ${BUILDER} AS builder
WORKDIR /src
# The tools and libraft first: they change less often than the sources.
COPY run ./
COPY deploy/libraft.sh deploy/
RUN ./run setup demo
COPY . .
RUN cmake --preset release -DGW_TESTS=OFF && \
    cmake --build build/release --target gwd gwctl upstream && \
    cc -O2 -D_GNU_SOURCE -o build/release/bin/gw-link tests/lab/link.c && \
    strip build/release/bin/gwd build/release/bin/gwctl build/release/bin/upstream build/release/bin/gw-link

FROM ${RUNTIME}
RUN set -e; missing=; \
    for package in iproute2 libcares2 libcrypt1 libidn2-0 libjansson4 liblmdb0 libnghttp2-14 libpcre2-8-0 libssl3t64 liburing2 libuv1t64 libxxhash0 libyaml-0-2 tzdata zlib1g; do \
        dpkg-query -W -f '${Status}' "$package" 2>/dev/null | grep -q ' installed$' || missing="$missing $package"; \
    done; \
    if [ -n "$missing" ]; then \
        apt-get -q update && \
        DEBIAN_FRONTEND=noninteractive apt-get -q -y install --no-install-recommends $missing && \
        rm -rf /var/lib/apt/lists/* /var/cache/apt/*.bin /var/log/*; \
    fi
# A new volume inherits the owner of its mount point.
RUN groupadd -g 10001 gw && \
    useradd -u 10001 -g gw -M -d /var/lib/quorumgate -s /usr/sbin/nologin gw && \
    install -d -o gw -g gw -m 0700 /var/lib/quorumgate /shared
COPY --from=builder /src/build/release/bin/gwd /src/build/release/bin/gwctl /src/build/release/bin/upstream \
    /src/build/release/bin/gw-link /usr/local/bin/
COPY deploy/node.sh /usr/local/bin/gw-node
COPY examples/compose.yaml /usr/share/quorumgate/
RUN ! ldd /usr/local/bin/gwd /usr/local/bin/gwctl /usr/local/bin/upstream | grep 'not found'

USER 10001:10001
WORKDIR /var/lib/quorumgate
# gwctl finds the node by its default socket. Without a home directory, it neither reads contexts nor creates their folder.
ENV HOME=/nonexistent
EXPOSE 7000 7001 7002 8080
STOPSIGNAL SIGTERM
HEALTHCHECK --interval=5s --timeout=5s --start-period=90s --retries=3 CMD ["gwctl", "-q", "--timeout", "3s", "ready"]
CMD ["gw-node", "join"]
