components:
  db:
    driver: redis
    data: var/db
    ports: %REDIS%
    env: { REDIS_PASSWORD: "" }
    backup: { to: backups/db }
  web:
    command: node server.mjs
    cwd: current
    instances: 2
    ports: %WEB%
    proxy: %FRONT%
    detect: [{ http: "http://127.0.0.1:${port}/" }]
    recover: { dependsOn: [db] }
