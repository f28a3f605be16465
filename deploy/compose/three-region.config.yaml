# The initial configuration of three-region.yaml.
apiVersion: gw/v1
kind: Cluster
metadata: {name: quorumgate}
spec: {raft: {profile: wan}}
---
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
kind: Service
metadata: {name: hello}
spec:
  health: {path: /healthz, interval: 2s, timeout: 500ms}
  endpoints:
    - {name: hello-eu, address: "hello-eu:9001", region: eu}
    - {name: hello-us, address: "hello-us:9002", region: us}
    - {name: hello-ap, address: "hello-ap:9003", region: ap}
---
apiVersion: gw/v1
kind: Route
metadata: {name: hello}
spec:
  match: {hosts: [demo.example], path: {prefix: /hello}}
  service: hello
  policies: [careful]
---
apiVersion: gw/v1
kind: Policy
metadata: {name: careful}
spec:
  timeout: 3s
  retry: {max: 2, when: [connect-failure, reset, 503], perTry: 1s}
  headers: {response: {set: {x-served-by: "${node}"}}}
