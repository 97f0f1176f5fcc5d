# One member of three, with TLS for clients and peers.
name: db-1
data-dir: /var/lib/etcd
wal-dir:
snapshot-count: 20000
heartbeat-interval: 200
election-timeout: 2000
quota-backend-bytes: 8589934592
listen-client-urls: https://10.0.0.1:2379,http://127.0.0.1:2379
advertise-client-urls: https://10.0.0.1:2379
listen-peer-urls: https://10.0.0.1:2380
initial-advertise-peer-urls: https://10.0.0.1:2380
initial-cluster: db-1=https://10.0.0.1:2380,db-2=https://10.0.0.2:2380,db-3=https://10.0.0.3:2380
initial-cluster-token: 'shop'
initial-cluster-state: new
discovery:
proxy: 'off'
strict-reconfig-check: false
watch-progress-notify-interval: 5000000000
auto-compaction-mode: periodic
auto-compaction-retention: "1"
client-transport-security:
  cert-file: /etc/etcd/server.crt
  key-file: /etc/etcd/server.key
  client-cert-auth: true
  trusted-ca-file: /etc/etcd/ca.crt
  auto-tls: false
peer-transport-security:
  cert-file: /etc/etcd/peer.crt
  key-file: /etc/etcd/peer.key
  client-cert-auth: true
  trusted-ca-file: /etc/etcd/ca.crt
  allowed-cn:
    - db-1
    - db-2
    - db-3
log-level: warn
log-outputs: [stderr]
force-new-cluster: false
