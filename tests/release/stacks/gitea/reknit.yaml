components:
  db:
    driver: postgres
    data: var/db
    ports: %POSTGRES%
    envFile: secrets.env
    databases: [app]
    backup: { to: backups/db }
  cache:
    driver: redis
    data: var/cache
    ports: %REDIS%
    env: { REDIS_PASSWORD: "" }
  web:
    command: gitea web --config app.ini --port ${port}
    cwd: current
    ports: %WEB%
    proxy: { port: %FRONT%, hold: 1m }
    detect: [{ http: "http://127.0.0.1:${port}/api/healthz" }]
    recover: { dependsOn: [db, cache] }
