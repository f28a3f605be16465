# Two regions that serve traffic, and a witness at a third site, which votes and stores data but serves no traffic. Without it, a
# lost region could not be distinguished from a partition between the two. See docs/operations/containers.md.
#
#   docker compose -f deploy/compose/two-region-witness.yaml up -d
#   curl -H 'host: demo.example' http://127.0.0.1:8080/hello               (eu-1; 8081 eu-2, 8082 us-1, 8083 us-2)
#   docker compose -f deploy/compose/two-region-witness.yaml exec wan gw-wan cut eu us
#
# GW_DELAY_EU_US, GW_DELAY_EU_THIRD, GW_DELAY_US_THIRD: one-way delay in ms. GW_JITTER, GW_LOSS, GW_NET as in three-region.yaml.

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
  extra_hosts: ["hello-eu:${GW_NET:-10.87}.1.100", "hello-us:${GW_NET:-10.87}.2.100"]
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
  third-1:
    <<: *node
    environment: {GW_NODE: third-1, GW_REGION: third, GW_PEER: "${GW_NET:-10.87}.3.11:7000", GW_METRICS_FROM: "${GW_NET:-10.87}.0.0/16", GW_REPLACE: "${GW_REPLACE:-}"}
    networks: {third: {ipv4_address: "${GW_NET:-10.87}.3.11"}}
    volumes: ["third-1:/var/lib/quorumgate", "shared:/shared"]
    ports: ["127.0.0.1:7041:7001", "127.0.0.1:7042:7002"]

  upstream-eu: {<<: *upstream, command: [upstream, --listen, "0.0.0.0:9001", --name, hello-eu], networks: {eu: {ipv4_address: "${GW_NET:-10.87}.1.100"}}}
  upstream-us: {<<: *upstream, command: [upstream, --listen, "0.0.0.0:9002", --name, hello-us], networks: {us: {ipv4_address: "${GW_NET:-10.87}.2.100"}}}

  # The router of every region, and the links between them. Only this container needs a capability (NET_ADMIN).
  wan:
    <<: *image
    command: [gw-wan, route]
    environment:
      GW_REGIONS: "eu=${GW_NET:-10.87}.1 us=${GW_NET:-10.87}.2 third=${GW_NET:-10.87}.3"
      GW_LINKS: "eu-us=${GW_DELAY_EU_US:-40} eu-third=${GW_DELAY_EU_THIRD:-20} us-third=${GW_DELAY_US_THIRD:-30}"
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
      third: {ipv4_address: "${GW_NET:-10.87}.3.253"}
    restart: unless-stopped
    healthcheck: {disable: true}
    stop_signal: SIGKILL
    mem_limit: 256m
    pids_limit: 32

  # Applies two-region.config.yaml once, if nothing is configured, through the socket of eu-1; makes third-1 a
  # witness, and exits.
  example:
    <<: *image
    command: [sh, -c, "gw-node example && until gwctl cluster role third-1 witness; do sleep 1; done"]
    depends_on: {eu-1: {condition: service_healthy}}
    healthcheck: {disable: true}
    network_mode: none
    volumes: ["eu-1:/var/lib/quorumgate:ro", "./two-region.config.yaml:/usr/share/quorumgate/compose.yaml:ro"]

# DefaultGatewayIPv4 makes Docker set the containers' default route, so no node needs the
# capability to change routes.
networks:
  eu: {ipam: {config: [{subnet: "${GW_NET:-10.87}.1.0/24", aux_addresses: {DefaultGatewayIPv4: "${GW_NET:-10.87}.1.254"}}]}}
  us: {ipam: {config: [{subnet: "${GW_NET:-10.87}.2.0/24", aux_addresses: {DefaultGatewayIPv4: "${GW_NET:-10.87}.2.254"}}]}}
  third: {ipam: {config: [{subnet: "${GW_NET:-10.87}.3.0/24", aux_addresses: {DefaultGatewayIPv4: "${GW_NET:-10.87}.3.254"}}]}}
volumes: {shared: {}, eu-1: {}, eu-2: {}, us-1: {}, us-2: {}, third-1: {}}
