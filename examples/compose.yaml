# The example of docker-compose.yml: demo.yaml, with the containers' host names.
#   docker compose exec -T eu-1 gwctl apply -f - <examples/compose.yaml
# Then: curl -H 'host: demo.example' http://127.0.0.1:8080/hello
apiVersion: gw/v1
kind: Region
metadata: {name: eu}
spec: {failover: [us, ap]}
---
apiVersion: gw/v1
kind: Region
metadata: {name: us}
spec: {failover: [eu, ap]}
---
apiVersion: gw/v1
kind: Region
metadata: {name: ap}
spec: {failover: [us, eu]}
---
apiVersion: gw/v1
kind: Listener
metadata: {name: http}
spec: {bind: ":8080", protocols: [http/1.1]}
---
apiVersion: gw/v1
kind: Policy
metadata: {name: careful}
spec:
  timeout: 2s
  retry: {max: 2, when: [connect-failure, reset, 503], perTry: 500ms}
  headers: {response: {set: {x-served-by: "${node}"}}}
---
apiVersion: gw/v1
kind: Service
metadata: {name: hello}
spec:
  health: {path: /healthz, interval: 2s, timeout: 500ms, fall: 3, rise: 2}
  breaker: {window: 10s, minRequests: 20, failureRatio: "50%", consecutive: 5}
  endpoints:
    - {name: hello-1, address: "hello-1:9000", region: eu}
    - {name: hello-2, address: "hello-2:9000", region: us}
---
apiVersion: gw/v1
kind: Service
metadata: {name: hello-next}
spec:
  health: {path: /healthz}
  endpoints:
    - {name: next-1, address: "next-1:9000", region: eu}
---
apiVersion: gw/v1
kind: Route
metadata: {name: hello}
spec:
  match: {hosts: [demo.example], path: {prefix: /hello}, methods: [GET, HEAD]}
  split:
    - {service: hello, weight: 95}
    - {service: hello-next, weight: 5, when: {header: x-canary, exact: "1"}}
  policies: [careful]
