# Turns a test machine into the server of the outages, and starts its databases. It follows both functions.sh and network.sh.

set_up_databases() {
  echo 'requirepass redis-secret' >>/etc/redis/redis.conf
  systemctl enable --no-reload mariadb postgresql redis-server
  systemctl start mariadb postgresql redis-server
  runuser -u postgres -- psql -q -v ON_ERROR_STOP=1 <<'SQL'
CREATE USER shop PASSWORD 'shop-secret';
CREATE DATABASE shop OWNER shop;
\connect shop
SET ROLE shop;
CREATE TABLE orders (id serial PRIMARY KEY, payment text);
INSERT INTO orders (payment) SELECT md5(n::text) FROM generate_series(1, 500) n;
SQL
  mariadb <<'SQL'
CREATE DATABASE shop;
USE shop;
CREATE TABLE products (id int PRIMARY KEY, name text, price int) SELECT seq id, concat('product ', seq) name, seq % 90 + 9 price FROM seq_1_to_500;
GRANT ALL ON shop.* TO shop@'127.0.0.1' IDENTIFIED BY 'catalog-secret';
SQL
}

set_up_catalog() {
  mkdir -p /srv/catalog/static
  install -d -o www-data -g www-data /srv/catalog/logs
  cp $FILES/index.php /srv/catalog/
  echo 'body { margin: 0 }' >/srv/catalog/static/shop.css
  sed -i 's,^listen = .*,listen = /run/php/shop.sock,' $POOL
  printf '%s\n' 'ping.path = /ping' 'env[DB_PASSWORD] = catalog-secret' >>$POOL
  systemd-tmpfiles --create --prefix /run/php
}

# app_unit NAME COMMAND
app_unit() {
  printf '%s\n' '[Unit]' 'After=postgresql.service redis-server.service' '[Service]' User=billing WorkingDirectory=/srv/billing \
    EnvironmentFile=/etc/billing.env "ExecStart=$2" Restart=on-failure RestartSec=3 '[Install]' WantedBy=multi-user.target \
    >"/etc/systemd/system/$1.service"
}

set_up_billing() {
  useradd --system billing
  mkdir /srv/billing
  install -d -o billing /srv/billing/data
  cp $FILES/{app,mailer}.py /srv/billing/
  printf '%s\n' PGHOST=127.0.0.1 PGUSER=shop PGPASSWORD=shop-secret PGDATABASE=shop REDIS_URL=redis://:redis-secret@127.0.0.1 \
    PYTHONUNBUFFERED=1 >/etc/billing.env
  echo 'd /run/billing 755 billing billing' >/etc/tmpfiles.d/billing.conf
  systemd-tmpfiles --create --prefix /run/billing
  # The period stands for an hour.
  job price-feed billing 1 15 'cd /srv/billing/data
mkdir import.lock 2>/dev/null || { echo "another import is still running" >&2; exit 1; }
trap "rmdir import.lock" EXIT
curl -fsS -o prices.new supplier.example/prices
mv prices.new prices.csv'
}

# Both come after the preparation of a fault. They date the files back, as on a server that has run for a while.
age_files() { find /etc /srv /usr/local/bin -newer /etc/machine-id ! -name resolv.conf ! -name node -exec touch -h -d '3 days ago' {} +; }

start_watched() {
  app_unit billing '/usr/bin/gunicorn --workers 2 --bind 127.0.0.1:8000 --pid /run/billing/gunicorn.pid app:app'
  app_unit mailer '/usr/bin/python3 mailer.py'
  age_files
  systemctl enable --now "${PROGRAMS[@]}" price-feed.timer
}

start_declared() {
  mkdir /etc/reknit
  sed "s/%PHP%/$PHP/; s/%POSTGRES%/$POSTGRES/" $FILES/reknit.yaml >/etc/reknit/reknit.yaml
  (cd /etc/reknit && reknit unit --system >/etc/systemd/system/reknit.service)
  systemctl disable --no-reload "php$PHP-fpm"
  systemctl mask --no-reload "php$PHP-fpm" nginx
  age_files
  systemctl enable --now reknit price-feed.timer
}

set_up_databases
set_up_catalog
set_up_billing
set_up_nginx
