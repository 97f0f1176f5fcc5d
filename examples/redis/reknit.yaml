# A Redis primary with two replicas on one machine. `reknit up -f reknit.yaml` runs it.
data: .reknit/redis                  # apart from a cluster that runs in .reknit
cluster: { nodes: 1, clientPort: 7379 }   # the store that records which instance is the primary
components:
  cache:
    driver: redis
    instances: 3
    ports: 7381                      # cache-1 here, cache-2 on 7382, cache-3 on 7383
    data: .reknit/data/${subject}
    env: { REDIS_PASSWORD: "" }      # no password, so every account of this machine may connect; in production: an envFile
    # user: redis                    # root needs this line
    settings: { maxmemory: 256mb }
    replication: { proxy: 7390 }     # clients connect here; the route is on 7391
    backup: { to: .reknit/backups/cache, every: 1h }   # in production: another disk or S3, with a keyFile
