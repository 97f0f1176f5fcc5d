# The declared way. Reknit runs four programs; the databases and the timer's job stay with systemd.
data: /var/lib/reknit
pages:
  - webhook: http://192.0.2.2:9000/
components:
  nginx:
    command: [/usr/sbin/nginx, -g, "daemon off;"]
    detect: [{ http: "http://127.0.0.1:8080/" }]
    recover: { dependsOn: [php-fpm, billing] }
  php-fpm:
    command: /usr/sbin/php-fpm%PHP% --nodaemonize
    detect:
      - command: cgi-fcgi -bind -connect /run/php/shop.sock
        env: { REQUEST_METHOD: GET, SCRIPT_NAME: /ping, SCRIPT_FILENAME: /ping }
    recover: { dependsOn: [mariadb] }
  billing:
    command: gunicorn --workers 2 --bind 127.0.0.1:8000 --pid /run/billing/gunicorn.pid app:app
    cwd: /srv/billing
    user: billing
    envFile: /etc/billing.env
    ports: 8000
    detect: [{ http: "http://127.0.0.1:8000/health" }]
    recover: { dependsOn: [postgresql, redis] }
  mailer:
    command: python3 mailer.py
    cwd: /srv/billing
    user: billing
    envFile: /etc/billing.env
    recover: { dependsOn: [redis] }
  mariadb:
    unit: mariadb
    detect: [{ tcp: "127.0.0.1:3306" }]
  postgresql:
    unit: postgresql@%POSTGRES%-main
    detect: [{ tcp: "127.0.0.1:5432" }]
  redis:
    unit: redis-server
    detect: [{ tcp: "127.0.0.1:6379" }]
  price-feed:
    unit: price-feed
