# nginx in front of two instances of a web application, which uses PostgreSQL and Redis. All of them write below var/.
data: .reknit/web-stack
components:
  postgres:
    driver: process
    command: sh start-postgres.sh
    ports: 7814
    config: [postgresql.conf]
    stop: { signal: SIGINT, grace: 30s }   # SIGTERM would wait until all clients have left
    detect:
      - { command: "pg_isready -h 127.0.0.1 -p ${port} -U shop -d postgres", every: 1s, timeout: 3s }
      - { disk: var/postgres, minFree: 10MB, every: 1s }

  redis:
    driver: process
    command: redis-server redis.conf --port ${port}
    ports: 7813
    config: [redis.conf]
    detect:
      - { tcp: "127.0.0.1:${port}" }
      - { command: "redis-cli -e -p ${port} ping", every: 1s, timeout: 3s }
      - { disk: var/redis, minFree: 10MB, every: 1s }

  migrate:
    driver: process
    command: node migrate.mjs
    oneShot: true
    oncePerFleet: true                     # not again at the next start, nor on another host
    config: [migrate.mjs]
    recover: { dependsOn: [postgres] }

  app:
    driver: process
    command: node app.mjs
    instances: 2
    ports: 7811
    config: [app.json]
    upstreams: { file: var/app.upstream, format: nginx, proxy: nginx, options: max_fails=0 }   # nginx.conf includes it
    detect:
      - { http: "http://127.0.0.1:${port}/health" }   # fails while PostgreSQL is away
      - { disk: var/app, minFree: 10MB, every: 1s }
    recover: { dependsOn: [postgres, redis, migrate] }

  nginx:
    driver: process
    command: /usr/sbin/nginx -p . -c nginx.conf -e stderr
    ports: 7810
    config: [nginx.conf]
    check: /usr/sbin/nginx -p . -c nginx.conf -e stderr -t   # an nginx that serves is not stopped for a broken file
    reload: SIGHUP
    stop: { signal: SIGQUIT }              # finishes the requests that are under way
    detect:
      - { http: "http://127.0.0.1:${port}/nginx-health" }
      - { disk: var/nginx, minFree: 10MB, every: 1s }
    recover: { dependsOn: [app] }
