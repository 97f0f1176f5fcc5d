# Turns a test machine into the server of the benchmark. It follows functions.sh and network.sh.

# disk DIRECTORY moves the directory to a sparse ext4 of its own. The kernel frees the loop device when the machine ends.
disk() {
  local image=/run/disks/${1##*/}
  mkfs.ext4 -q -N 8192 -J size=4 -O ^resize_inode -d "$1" "$image" 20G
  chown --reference "$1" "$image"
  mount -o loop "$image" "$1"
  chown --reference "$image" "$1"
}

set_up_disks() {
  mkdir /run/disks
  mknod /dev/loop-control c 10 237
  for n in {0..127}; do mknod "/dev/loop$n" b 7 "$n"; done
  disk /var/lib/postgresql
  disk /srv
}

set_up_databases() {
  echo "listen_addresses = 'localhost, 172.17.0.1'" >>/etc/postgresql/*/main/postgresql.conf
  echo 'host shop shop 172.16.0.0/12 scram-sha-256' >>/etc/postgresql/*/main/pg_hba.conf
  printf '%s\n' 'bind 127.0.0.1 172.17.0.1' 'requirepass redis-secret' 'appendonly yes' 'maxmemory 32mb' >>/etc/redis/redis.conf
  systemctl start postgresql redis-server
  # Monit logs in as root.
  runuser -u postgres -- psql -q -v ON_ERROR_STOP=1 <<'SQL'
CREATE USER root;
CREATE DATABASE root;
CREATE USER shop PASSWORD 'shop-secret';
CREATE DATABASE shop OWNER shop;
\connect shop
SET ROLE shop;
CREATE TABLE products AS SELECT id, 'product ' || id AS name, id % 90 + 9 AS price, 3 AS variants FROM generate_series(1, 500) id;
ALTER TABLE products ADD PRIMARY KEY (id);
CREATE TABLE orders (id serial PRIMARY KEY, payment text);
SQL
}

settings_for() {
  printf '%s\n' "PGHOST=$1" PGUSER=shop PGPASSWORD=shop-secret PGDATABASE=shop "REDIS_URL=redis://:redis-secret@$1"
}

set_up_app() {
  useradd --system storefront
  mkdir -p /srv/storefront/{data,static}
  chown storefront /srv/storefront/data
  cp $FILES/storefront.mjs $APP
  ln -s /opt/checkout/node_modules /srv/storefront/
  echo 'body { margin: 0 }' >/srv/storefront/static/shop.css
  { settings_for 127.0.0.1; echo PORT=3000; } >/etc/storefront.env
  cat >/etc/systemd/system/storefront.service <<'UNIT'
[Unit]
After=postgresql.service redis-server.service
[Service]
User=storefront
WorkingDirectory=/srv/storefront
EnvironmentFile=/etc/storefront.env
ExecStart=/usr/local/bin/node --max-old-space-size=64 storefront.mjs
Restart=on-failure
RestartSec=3
LimitNOFILE=1024
LimitCORE=0
[Install]
WantedBy=multi-user.target
UNIT
}

set_up_backend() {
  mkdir -p /srv/backend/image/app
  cp $FILES/docker-compose.yml /srv/backend/
  cp $FILES/{mailer,search}.mjs /srv/backend/image/app/
  ldd /usr/local/bin/node | grep -o '/[^ ]*' | xargs cp --parents -t /srv/backend/image
  settings_for 172.17.0.1 >/srv/backend/backend.env
  deploy_backend
}

set_up_timers() {
  install -d -o postgres /var/backups/shop
  # These periods stand for a day and an hour, so that a run sees several.
  job db-backup postgres 1 30 'cd /var/backups/shop; flock . pg_dump shop --format custom --file shop-$(date +%F).dump; cp "$(ls -t shop-*.dump | head -n 1)" latest.dump'
  job price-feed storefront 1 15 'cd /srv/storefront/data; curl -fsS -o prices.new supplier.example/prices; mv prices.new prices.csv'
}

set_up_disks
systemctl enable --no-reload docker postgresql redis-server nginx
systemctl start docker
set_up_databases
set_up_app
set_up_nginx
set_up_backend
set_up_timers
systemctl enable --now storefront nginx db-backup.timer price-feed.timer
