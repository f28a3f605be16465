# Three nodes in three regions and three sample upstreams, from one image. Read docs/operations/containers.md before using it
# in production. Written for Compose v2. It has no `name:`, so that Debian's docker-compose 1.29 also accepts it.
#
#   docker compose up -d                      (where no image can be pulled: deploy/image.sh first)
#   curl -H 'host: demo.example' http://127.0.0.1:8080/hello
#   docker compose exec eu-1 gwctl cluster status
#
# Only loopback ports are published. Nodes talk to each other over the network `peers`, which is internal; clients
# and upstreams are on `front`.

x-image: &image
  image: ${GW_IMAGE:-quorumgate:dev}
  build: {context: ., dockerfile: deploy/Dockerfile}
  read_only: true
  cap_drop: [ALL]
  security_opt: ["no-new-privileges:true"]
  logging: {driver: json-file, options: {max-size: 10m, max-file: "3"}}

x-node: &node
  <<: *image
  command: [gw-node, join]
  restart: unless-stopped
  # A drain takes 5 s, and up to 30 s more for long requests.
  stop_grace_period: 45s
  mem_limit: 1g
  pids_limit: 256

x-upstream: &upstream
  <<: *image
  restart: unless-stopped
  healthcheck: {disable: true}
  networks: [front]
  mem_limit: 128m
  pids_limit: 32

services:
  eu-1:
    <<: *node
    command: [gw-node, found]
    environment: {GW_NODE: eu-1, GW_REGION: eu, GW_PEER: "eu-1.peers:7000", GW_METRICS_FROM: &from "172.16.0.0/12, 192.168.0.0/16", GW_REPLACE: "${GW_REPLACE:-}"}
    networks: {front: , peers: {aliases: [eu-1.peers]}}
    volumes: ["eu-1:/var/lib/quorumgate", "shared:/shared"]
    ports: ["127.0.0.1:8080:8080", "127.0.0.1:7001:7001", "127.0.0.1:7002:7002"]
  us-1:
    <<: *node
    environment: {GW_NODE: us-1, GW_REGION: us, GW_PEER: "us-1.peers:7000", GW_METRICS_FROM: *from, GW_REPLACE: "${GW_REPLACE:-}"}
    networks: {front: , peers: {aliases: [us-1.peers]}}
    volumes: ["us-1:/var/lib/quorumgate", "shared:/shared"]
    ports: ["127.0.0.1:8081:8080", "127.0.0.1:7011:7001", "127.0.0.1:7012:7002"]
  ap-1:
    <<: *node
    environment: {GW_NODE: ap-1, GW_REGION: ap, GW_PEER: "ap-1.peers:7000", GW_METRICS_FROM: *from, GW_REPLACE: "${GW_REPLACE:-}"}
    networks: {front: , peers: {aliases: [ap-1.peers]}}
    volumes: ["ap-1:/var/lib/quorumgate", "shared:/shared"]
    ports: ["127.0.0.1:8082:8080", "127.0.0.1:7021:7001", "127.0.0.1:7022:7002"]

  # Scale out: docker compose up -d eu-2 us-2
  eu-2:
    <<: *node
    profiles: [more]
    environment: {GW_NODE: eu-2, GW_REGION: eu, GW_PEER: "eu-2.peers:7000", GW_METRICS_FROM: *from, GW_REPLACE: "${GW_REPLACE:-}"}
    networks: {front: , peers: {aliases: [eu-2.peers]}}
    volumes: ["eu-2:/var/lib/quorumgate", "shared:/shared"]
    ports: ["127.0.0.1:8083:8080", "127.0.0.1:7031:7001", "127.0.0.1:7032:7002"]
  us-2:
    <<: *node
    profiles: [more]
    environment: {GW_NODE: us-2, GW_REGION: us, GW_PEER: "us-2.peers:7000", GW_METRICS_FROM: *from, GW_REPLACE: "${GW_REPLACE:-}"}
    networks: {front: , peers: {aliases: [us-2.peers]}}
    volumes: ["us-2:/var/lib/quorumgate", "shared:/shared"]
    ports: ["127.0.0.1:8084:8080", "127.0.0.1:7041:7001", "127.0.0.1:7042:7002"]

  # Additional nodes without fixed names or published ports. Scale them with deploy/compose/autoscale.sh, or manually:
  # docker compose up -d --no-recreate --scale eu-more=2 eu-more
  eu-more: &more
    <<: *node
    profiles: [more]
    environment: {GW_REGION: eu, GW_METRICS_FROM: *from}
    networks: [front, peers]
    volumes: ["/var/lib/quorumgate", "shared:/shared"]
  us-more: {<<: *more, environment: {GW_REGION: us, GW_METRICS_FROM: *from}}
  ap-more: {<<: *more, environment: {GW_REGION: ap, GW_METRICS_FROM: *from}}

  hello-1: {<<: *upstream, command: [upstream, --listen, "0.0.0.0:9000", --name, hello-1]}
  hello-2: {<<: *upstream, command: [upstream, --listen, "0.0.0.0:9000", --name, hello-2]}
  next-1: {<<: *upstream, command: [upstream, --listen, "0.0.0.0:9000", --name, next-1]}

  # Applies examples/compose.yaml once, if nothing is configured, through the socket of eu-1, then exits.
  example:
    <<: *image
    command: [gw-node, example]
    depends_on: {eu-1: {condition: service_healthy}}
    healthcheck: {disable: true}
    network_mode: none
    volumes: ["eu-1:/var/lib/quorumgate:ro"]

  # docker compose --profile obs up -d, after deploy/image.sh prometheus; then http://127.0.0.1:9090
  prometheus:
    image: quorumgate-prometheus:dev
    profiles: [obs]
    command: [prometheus, --config.file=/etc/prometheus.yaml, --storage.tsdb.path=/var/lib/prometheus/metrics2, --storage.tsdb.retention.time=7d]
    user: prometheus
    read_only: true
    cap_drop: [ALL]
    security_opt: ["no-new-privileges:true"]
    restart: unless-stopped
    networks: [front]
    ports: ["127.0.0.1:9090:9090"]
    mem_limit: 512m
    volumes: ["./deploy/observe/prometheus.yaml:/etc/prometheus.yaml:ro", "./deploy/observe/alerts.yaml:/etc/alerts.yaml:ro", "prometheus:/var/lib/prometheus/metrics2"]
  # A third-party image, so it has its own profile: --profile obs --profile grafana. Then http://127.0.0.1:3000
  grafana:
    image: ${GW_GRAFANA_IMAGE:-grafana/grafana:11.4.0}
    profiles: [grafana]
    restart: unless-stopped
    networks: [front]
    ports: ["127.0.0.1:3000:3000"]
    mem_limit: 512m
    volumes: ["./deploy/observe/grafana-source.yaml:/etc/grafana/provisioning/datasources/prometheus.yaml:ro", "./deploy/observe/grafana-dashboards.yaml:/etc/grafana/provisioning/dashboards/quorumgate.yaml:ro", "./deploy/observe/dashboards:/usr/share/quorumgate/dashboards:ro", "grafana:/var/lib/grafana"]

networks:
  front: {}
  peers: {internal: true}

volumes:
  shared: {}
  eu-1: {}
  us-1: {}
  ap-1: {}
  eu-2: {}
  us-2: {}
  prometheus: {}
  grafana: {}
