#!/bin/bash
# Records what ten real servers log when they start, stop and recover from SIGKILL, for packages/drivers/examine/test/server-logs.test.ts.
# Usage, as root on Debian: scripts/record-server-logs.sh [SERVER...]
# Needs: apache2-bin curl etcd-client etcd-server gunicorn haproxy mariadb-client-core mariadb-server-core nginx pgbouncer postgresql prometheus redis-server
set -euo pipefail

# Namespaces keep the machine's name and paths out of the logs, and end every server with the script.
[ $$ = 1 ] || exec unshare --net --uts --ipc --pid --mount-proc --kill-child bash "$0" "$@"
fixtures=$(realpath "$(dirname "$0")/../packages/drivers/examine/test")/server-logs
mkdir -p "$fixtures"
hostname localhost
ip link set lo up
mount -t tmpfs tmpfs /srv
PATH=$(printf '%s\n' /usr/lib/postgresql/*/bin | tail -1):/usr/sbin:/usr/bin
unprivileged=(setpriv --reuid nobody --regid nogroup --clear-groups env -i "PATH=$PATH" HOME=/srv)

# Each of these sets `command`. It may replace `request`, which succeeds once the server works, `worker`, which prints a pid, and `signal`.
prepare_postgres() {
  "${unprivileged[@]}" initdb -A trust -U app data >/dev/null
  command='postgres -D data -h 127.0.0.1 -p 8000 -k /srv' signal=INT
  request() { psql -h 127.0.0.1 -p 8000 -U app postgres -c 'CREATE TABLE IF NOT EXISTS t (n int); INSERT INTO t VALUES (1)'; }
  worker() { pgrep -P "$pid" -f walwriter; }
}
prepare_redis() {
  command='redis-server --bind 127.0.0.1 --port 8000 --appendonly yes --stop-writes-on-bgsave-error no'
  request() { redis-cli -e -p 8000 incr visits; }
  worker() { printf 'config set rdb-key-save-delay 60000000\nbgsave\n' | redis-cli -p 8000 >/dev/null; pgrep -P "$pid"; }
}
prepare_mariadb() {
  "${unprivileged[@]}" mariadb-install-db --no-defaults --datadir="$PWD/data" --force >/dev/null
  command="mariadbd --no-defaults --datadir=$PWD/data --socket=$PWD/socket --bind-address=127.0.0.1 --port=8000"
  request() { mariadb --no-defaults -S socket test -e 'CREATE TABLE IF NOT EXISTS t (n int); INSERT INTO t VALUES (1)'; }
}
prepare_nginx() {
  echo "daemon off; pid nginx.pid; error_log stderr notice; events {}
http { $(printf '%s_temp_path tmp; ' client_body proxy fastcgi uwsgi scgi) access_log off; server { listen 8000; return 200; } }" >nginx.conf
  command='nginx -p . -c nginx.conf -e stderr' signal=QUIT
}
prepare_haproxy() {
  printf '%s\n' global 'maxconn 100' 'log stderr daemon notice' 'frontend web' 'log global' 'mode http' 'timeout client 5s' \
    'bind :8000' 'http-request return status 200' >haproxy.cfg
  command='haproxy -W -db -f haproxy.cfg'
}
prepare_etcd() {
  command='etcd --data-dir data'
  request() { etcdctl put visits 1; }
}
prepare_gunicorn() {
  command='gunicorn wsgiref.simple_server:demo_app'
}
prepare_prometheus() {
  echo 'scrape_configs: [{ job_name: self, scrape_interval: 1s, static_configs: [{ targets: ["127.0.0.1:8000"] }] }]' >prometheus.yml
  command='prometheus --config.file prometheus.yml --storage.tsdb.path data --web.listen-address 127.0.0.1:8000'
  request() { curl -f 'http://127.0.0.1:8000/api/v1/query?query=up' | grep self; }
}
prepare_pgbouncer() {
  printf '%s\n' '[pgbouncer]' listen_addr=127.0.0.1 listen_port=8000 unix_socket_dir=/srv auth_type=any admin_users=app \
    pidfile=pgbouncer.pid >pgbouncer.ini
  command='pgbouncer pgbouncer.ini' signal=INT
  request() { psql -h 127.0.0.1 -p 8000 -U app pgbouncer -c 'SHOW VERSION'; }
}
prepare_apache() {
  for module in mpm_event authz_core alias; do echo "LoadModule ${module}_module /usr/lib/apache2/modules/mod_$module.so"; done >httpd.conf
  printf '%s\n' 'Listen 8000' 'PidFile httpd.pid' 'ErrorLog output' 'Redirect 204 /' >>httpd.conf
  command="apache2 -d $PWD -f httpd.conf -DFOREGROUND"
}

request() { curl -f -m 5 http://127.0.0.1:8000/; }
worker() { pgrep -n -P "$pid"; }
is_gone() { ! kill -0 -- "$1"; }
# HAProxy exits when it loses its worker.
has_settled() { is_gone "$pid" || request; }
phase() { echo "=== $1" >>output; }

await() {
  local deadline=$((SECONDS + 90))
  until "$@" &>answer; do
    ((SECONDS < deadline)) || { echo "$name: timed out waiting for: $*"; tail output answer; exit 1; } >&2
    sleep 0.1
  done
}

start() {
  phase "$1"
  setsid "${unprivileged[@]}" $command &>>output &
  pid=$!
  disown
  await request
}

record() {
  install -d -o nobody "/srv/$name"
  cd "/srv/$name"
  install -o nobody /dev/null output
  signal=TERM
  "prepare_$name"
  start start
  phase stop
  kill "-$signal" "$pid"
  await is_gone "$pid"
  start restart
  kill_all
  start recovery
  if child=$(worker); then
    phase 'killed worker'
    kill -KILL "$child"
    await is_gone "$child"
    await has_settled
  fi
  sed -E 's/(host_details=)"[^"]*"/\1"(Linux)"/; s/(OS: Linux) .*/\1/' output >"$fixtures/$name.txt"
  kill_all
}

kill_all() {
  local all="$pid $(pgrep -P "$pid" || true)"
  kill -KILL $all 2>/dev/null || true
  for each in $all; do await is_gone "$each"; done
}

for name in ${*:-$(compgen -A function prepare_ | cut -d_ -f2)}; do
  (record)
  echo "recorded $name"
done
