# A PostgreSQL primary with two replicas on one machine. Root runs this file, because PostgreSQL needs another user.
data: .reknit/postgres               # apart from a cluster that runs in .reknit
cluster: { nodes: 1, clientPort: 7479 }   # the store that records which instance is the primary
components:
  db:
    driver: postgres
    user: postgres
    instances: 3
    ports: 7481                      # db-1 here, db-2 on 7482, db-3 on 7483
    data: var/${subject}
    envFile: example.env             # the passwords
    settings: { shared_buffers: 32MB }
    replication: { proxy: 7490 }     # for clients that know only one address; the route is on 7491
    backup: { to: var/backup }       # needs pgBackRest; a real one belongs on another disk, or in S3
