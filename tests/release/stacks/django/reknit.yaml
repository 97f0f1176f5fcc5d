components:
  db:
    driver: postgres
    data: var/db
    ports: %POSTGRES%
    envFile: secrets.env
    databases: [app]
    backup: { to: backups/db }
  broker: { driver: redis, data: var/broker, ports: %REDIS%, env: { REDIS_PASSWORD: "" } }
  migrate:
    command: /usr/bin/python3 -m django migrate --settings notes.settings
    cwd: current
    oneShot: true
    recover: { dependsOn: [db] }
  worker:
    command: celery --app notes.app worker --concurrency 1
    cwd: current
    recover: { dependsOn: [migrate, db, broker] }
  web:
    command: gunicorn --bind 127.0.0.1:${port} --threads 4 notes.app
    cwd: current
    ports: %WEB%
    proxy: { port: %FRONT%, hold: 1m }
    detect: [{ http: "http://127.0.0.1:${port}/" }]
    recover: { dependsOn: [migrate, db, broker] }
