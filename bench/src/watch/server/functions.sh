# The shell functions of setup.sh, of the faults and of ordinary life. They run inside the test machine.
FILES=/opt/checkout/bench/src/watch/server
APP=/srv/storefront/storefront.mjs

# replace FILE OLD NEW fails if the file lacks the old text.
replace() {
  local text
  text=$(<"$1")
  [[ $text == *"$2"* ]] || { echo "$1 lacks: $2" >&2; return 1; }
  printf '%s\n' "${text/"$2"/"$3"}" >"$1"
}

# release OLD NEW edits the app and restarts it. route NAME FUNCTION releases it with one more route.
release() { replace $APP "$1" "$2"; systemctl restart storefront; }
route() { release 'const routes = {' "const routes = { '$1': $2,"; }

compose() { (cd /srv/backend && docker-compose "$@"); }
deploy_backend() { tar -C /srv/backend/image -c . | docker import - backend; compose up -d; }

# leave_running COMMAND... starts it with the app's settings, as an administrator would in a forgotten terminal.
leave_running() { (set -a; . /etc/storefront.env; setsid --fork "$@" </dev/null &>>/tmp/left.log); }
sql() { runuser -u postgres -- psql -qAt -v ON_ERROR_STOP=1 -d shop -c "$1"; }
redis() { REDISCLI_AUTH=redis-secret redis-cli "$@"; }

# visit PATH asks as a visitor who gives up after two seconds. The path may have curl's ranges.
visit() { nsenter --net=/run/netns/outside curl -sk --max-time 2 "https://shop.example$1" >/dev/null || true; }

# certificate TIME writes one that was issued 90 days before that time from now, and ends then.
certificate() (
  cd /etc/ssl/shop
  : >index
  openssl ca -batch -notext -config ca.conf -cert ca.pem -keyfile ca.key -in request.pem -out cert.pem \
    -startdate "$(date -ud "$1 90 days ago" +%y%m%d%H%M%SZ)" -enddate "$(date -ud "$1" +%y%m%d%H%M%SZ)"
)

set_up_nginx() {
  cd /etc/ssl/shop
  openssl req -newkey ec -pkeyopt ec_paramgen_curve:P-256 -nodes -keyout key.pem -out request.pem \
    -subj /CN=shop.example -addext subjectAltName=DNS:shop.example
  printf '%s\n' '[ca]' default_ca=own '[own]' database=index serial=serial rand_serial=yes new_certs_dir=/tmp default_md=sha256 copy_extensions=copy \
    policy=names '[names]' commonName=supplied >ca.conf
  certificate '60 days'
  rm /etc/nginx/sites-enabled/default
  cp $FILES/nginx.conf /etc/nginx/conf.d/shop.conf
}

wait_for_shop() {
  local path
  for path in / '/search?q=1'; do curl -fsk --retry 30 --retry-delay 1 --retry-all-errors "https://shop.example$path"; done
}

last_logs() {
  journalctl -n 15 -o cat -u storefront -u db-backup -u price-feed
  tail -n 3 /var/log/nginx/error.log /var/log/postgresql/*.log /var/log/redis/*.log
  for id in $(docker ps -aq); do docker logs --tail 5 "$id"; done
}

# Prints each harm that no visitor sees.
hidden_harms() {
  [[ ! $(redis LLEN mails 2>&1) =~ ^([5-9]|[0-9]{2,})$ ]] || echo mails
  [ -n "$(find /var/backups/shop/latest.dump -newermt '-60 seconds')" ] || echo backups
  [ -n "$(find /srv/storefront/data/prices.csv -newermt '-45 seconds')" ] || echo prices
}

# job NAME USER FIRST PERIOD SCRIPT writes a script with its service and its timer. The times are seconds.
job() {
  printf '#!/bin/sh -e\n%s\n' "$5" >"/usr/local/bin/$1"
  chmod +x "/usr/local/bin/$1"
  printf '%s\n' '[Service]' Type=oneshot "User=$2" "ExecStart=/usr/local/bin/$1" >"/etc/systemd/system/$1.service"
  printf '%s\n' '[Timer]' "OnActiveSec=$3" "OnUnitActiveSec=$4" AccuracySec=1 '[Install]' WantedBy=timers.target >"/etc/systemd/system/$1.timer"
}
