# The Prometheus configuration of docker-compose.yml: scrapes every node by name.
global: {scrape_interval: 5s}
rule_files: [alerts.yaml]
scrape_configs:
  - job_name: quorumgate
    dns_sd_configs:
      - {names: [eu-1, eu-2, eu-more, us-1, us-2, us-more, ap-1, ap-more], type: A, port: 7002, refresh_interval: 10s}
