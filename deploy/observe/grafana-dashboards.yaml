# Provisions the dashboards for the Grafana of docker-compose.yml.
apiVersion: 1
providers:
  - {name: quorumgate, folder: Quorumgate, type: file, options: {path: /usr/share/quorumgate/dashboards}}
