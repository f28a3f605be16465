# Five nodes in three regions (2 + 2 + 1). Each region is a separate network with a sample upstream. Packets between regions
# pass through `wan`, the lab's link emulator, which adds latency. See docs/operations/containers.md.
#
#   docker compose -f deploy/compose/three-region.yaml up -d
#   curl -H 'host: demo.example' http://127.0.0.1:8080/hello               (eu-1; 8081 eu-2, 8082 us-1, 8083 us-2, 8084 ap-1)
#   docker compose -f deploy/compose/three-region.yaml exec wan gw-wan cut eu us          (gw-wan heal undoes it)
#
# GW_DELAY_EU_US, GW_DELAY_EU_AP, GW_DELAY_US_AP: one-way delay in ms. GW_JITTER: maximum extra delay in ms. GW_LOSS: percent.
# GW_NET: the first two octets of the addresses, if 10.87 is in use.

x-image: &image
  image: ${GW_IMAGE:-quorumgate:dev}
  build: {context: ../.., dockerfile: deploy/Dockerfile}
  read_only: true
  cap_drop: [ALL]
  security_opt: ["no-new-privileges:true"]
  logging: {driver: json-file, options: {max-size: 10m, max-file: "3"}}

x-node: &node
  <<: *image
  command: [gw-node, join]
  depends_on: [wan]
  # Docker resolves container names only within one network.
  extra_hosts: ["hello-eu:${GW_NET:-10.87}.1.100", "hello-us:${GW_NET:-10.87}.2.100", "hello-ap:${GW_NET:-10.87}.3.100"]
  restart: unless-stopped
  # A drain takes 5 s, and up to 30 s more for long requests.
  stop_grace_period: 45s
  mem_limit: 1g
  pids_limit: 256

x-upstream: &upstream
  <<: *image
  restart: unless-stopped
  healthcheck: {disable: true}
  mem_limit: 128m
  pids_limit: 32

services:
  eu-1:
    <<: *node
    command: [gw-node, found]
    environment: {GW_NODE: eu-1, GW_REGION: eu, GW_PEER: "${GW_NET:-10.87}.1.11:7000", GW_METRICS_FROM: "${GW_NET:-10.87}.0.0/16", GW_REPLACE: "${GW_REPLACE:-}"}
    networks: {eu: {ipv4_address: "${GW_NET:-10.87}.1.11"}}
    volumes: ["eu-1:/var/lib/quorumgate", "shared:/shared"]
    ports: ["127.0.0.1:8080:8080", "127.0.0.1:7001:7001", "127.0.0.1:7002:7002"]
  eu-2:
    <<: *node
    environment: {GW_NODE: eu-2, GW_REGION: eu, GW_PEER: "${GW_NET:-10.87}.1.12:7000", GW_METRICS_FROM: "${GW_NET:-10.87}.0.0/16", GW_REPLACE: "${GW_REPLACE:-}"}
    networks: {eu: {ipv4_address: "${GW_NET:-10.87}.1.12"}}
    volumes: ["eu-2:/var/lib/quorumgate", "shared:/shared"]
    ports: ["127.0.0.1:8081:8080", "127.0.0.1:7011:7001", "127.0.0.1:7012:7002"]
  us-1:
    <<: *node
    environment: {GW_NODE: us-1, GW_REGION: us, GW_PEER: "${GW_NET:-10.87}.2.11:7000", GW_METRICS_FROM: "${GW_NET:-10.87}.0.0/16", GW_REPLACE: "${GW_REPLACE:-}"}
    networks: {us: {ipv4_address: "${GW_NET:-10.87}.2.11"}}
    volumes: ["us-1:/var/lib/quorumgate", "shared:/shared"]
    ports: ["127.0.0.1:8082:8080", "127.0.0.1:7021:7001", "127.0.0.1:7022:7002"]
  us-2:
    <<: *node
    environment: {GW_NODE: us-2, GW_REGION: us, GW_PEER: "${GW_NET:-10.87}.2.12:7000", GW_METRICS_FROM: "${GW_NET:-10.87}.0.0/16", GW_REPLACE: "${GW_REPLACE:-}"}
    networks: {us: {ipv4_address: "${GW_NET:-10.87}.2.12"}}
    volumes: ["us-2:/var/lib/quorumgate", "shared:/shared"]
    ports: ["127.0.0.1:8083:8080", "127.0.0.1:7031:7001", "127.0.0.1:7032:7002"]
  ap-1:
    <<: *node
    environment: {GW_NODE: ap-1, GW_REGION: ap, GW_PEER: "${GW_NET:-10.87}.3.11:7000", GW_METRICS_FROM: "${GW_NET:-10.87}.0.0/16", GW_REPLACE: "${GW_REPLACE:-}"}
    networks: {ap: {ipv4_address: "${GW_NET:-10.87}.3.11"}}
    volumes: ["ap-1:/var/lib/quorumgate", "shared:/shared"]
    ports: ["127.0.0.1:8084:8080", "127.0.0.1:7041:7001", "127.0.0.1:7042:7002"]

  upstream-eu: {<<: *upstream, command: [upstream, --listen, "0.0.0.0:9001", --name, hello-eu], networks: {eu: {ipv4_address: "${GW_NET:-10.87}.1.100"}}}
  upstream-us: {<<: *upstream, command: [upstream, --listen, "0.0.0.0:9002", --name, hello-us], networks: {us: {ipv4_address: "${GW_NET:-10.87}.2.100"}}}
  upstream-ap: {<<: *upstream, command: [upstream, --listen, "0.0.0.0:9003", --name, hello-ap], networks: {ap: {ipv4_address: "${GW_NET:-10.87}.3.100"}}}

  # The router of every region, and the links between them. Only this container needs a capability (NET_ADMIN).
  wan:
    <<: *image
    command: [gw-wan, route]
    environment:
      GW_REGIONS: "eu=${GW_NET:-10.87}.1 us=${GW_NET:-10.87}.2 ap=${GW_NET:-10.87}.3"
      GW_LINKS: "eu-us=${GW_DELAY_EU_US:-40} eu-ap=${GW_DELAY_EU_AP:-80} us-ap=${GW_DELAY_US_AP:-60}"
      GW_JITTER: "${GW_JITTER:-3}"
      GW_LOSS: "${GW_LOSS:-0}"
    user: "0:0"
    cap_add: [NET_ADMIN]
    devices: [/dev/net/tun]
    sysctls: {net.ipv4.ip_forward: 1, net.ipv4.conf.all.rp_filter: 0, net.ipv4.conf.default.rp_filter: 0}
    working_dir: /run
    tmpfs: [/run]
    volumes: ["./wan.sh:/usr/local/bin/gw-wan:ro"]
    networks:
      eu: {ipv4_address: "${GW_NET:-10.87}.1.253"}
      us: {ipv4_address: "${GW_NET:-10.87}.2.253"}
      ap: {ipv4_address: "${GW_NET:-10.87}.3.253"}
    restart: unless-stopped
    healthcheck: {disable: true}
    stop_signal: SIGKILL
    mem_limit: 256m
    pids_limit: 32

  # Applies three-region.config.yaml once, if nothing is configured, through the socket of eu-1, then exits.
  example:
    <<: *image
    command: [gw-node, example]
    depends_on: {eu-1: {condition: service_healthy}}
    healthcheck: {disable: true}
    network_mode: none
    volumes: ["eu-1:/var/lib/quorumgate:ro", "./three-region.config.yaml:/usr/share/quorumgate/compose.yaml:ro"]

# DefaultGatewayIPv4 makes Docker set the containers' default route, so no node needs the
# capability to change routes.
networks:
  eu: {ipam: {config: [{subnet: "${GW_NET:-10.87}.1.0/24", aux_addresses: {DefaultGatewayIPv4: "${GW_NET:-10.87}.1.254"}}]}}
  us: {ipam: {config: [{subnet: "${GW_NET:-10.87}.2.0/24", aux_addresses: {DefaultGatewayIPv4: "${GW_NET:-10.87}.2.254"}}]}}
  ap: {ipam: {config: [{subnet: "${GW_NET:-10.87}.3.0/24", aux_addresses: {DefaultGatewayIPv4: "${GW_NET:-10.87}.3.254"}}]}}
volumes: {shared: {}, eu-1: {}, eu-2: {}, us-1: {}, us-2: {}, ap-1: {}}
