# The shell functions of this server and its faults. They follow those of the shop, and hide which way the programs run.
FILES=/opt/checkout/bench/src/watch/outages/server
PHP=$(ls /etc/php)
POSTGRES=$(ls /etc/postgresql)
POOL=/etc/php/$PHP/fpm/pool.d/www.conf
SITE=/etc/nginx/conf.d/shop.conf
DATABASES=(mariadb "postgresql@$POSTGRES-main" redis-server)
PROGRAMS=("php$PHP-fpm" billing mailer nginx)

is_declared() { [ -e /etc/reknit/reknit.yaml ]; }
! is_declared || export REKNIT_DATA=/var/lib/reknit

unit_of() {
  case $1 in
    php-fpm) echo "php$PHP-fpm" ;;
    postgresql) echo "postgresql@$POSTGRES-main" ;;
    redis) echo redis-server ;;
    *) echo "$1" ;;
  esac
}

is_run_by_reknit() { is_declared && [[ " ${PROGRAMS[*]} " == *" $(unit_of "$1") "* ]]; }

# restart SERVICE asks whoever runs it. The start may fail.
restart() {
  if is_run_by_reknit "$1"; then reknit restart --force --no-wait "$1-1"; else systemctl restart "$(unit_of "$1")" || true; fi
}

# The services keep running. Without Reknit it does nothing.
restart_agent() {
  local pid
  is_declared || { [ ! -e /var/lib/reknit-watch ] || systemctl restart reknit-watch; return; }
  # A restart of the unit would stop the programs too. After this kill, systemd starts an agent that adopts them.
  for pid in $(find /sys/fs/cgroup/system.slice/reknit.service -name cgroup.procs -exec cat {} +); do
    [[ $(readlink "/proc/$pid/exe") != */node ]] || kill -KILL "$pid" || true
  done
}

# reboot_services [COMMAND...] stands for a reboot, which a test machine does not survive. The command runs while all is down.
reboot_services() {
  local unit units=("${PROGRAMS[@]}") watch=()
  ! is_declared || units=(reknit)
  [ ! -e /var/lib/reknit-watch ] || is_declared || watch=(reknit-watch)
  # systemd does not say here that it shuts down. So the agent goes first, or it would take these stops for faults.
  for unit in "${watch[@]}" "${units[@]}" price-feed.timer; do systemctl stop "$unit"; done
  systemctl stop "${DATABASES[@]}"
  rm -rf /run/billing /run/php
  "${@:-true}"
  systemd-tmpfiles --create --prefix /run/billing --prefix /run/php
  systemctl start price-feed.timer
  systemctl start "${DATABASES[@]}" "${units[@]}" "${watch[@]}" || true
}

maria() { mariadb shop -e "$1"; }

# log_end SERVICE prints the last 20 lines of each of its logs. As Debian sets it up, PHP's errors go to the log of nginx.
log_end() {
  if is_run_by_reknit "$1"; then reknit logs -n 20 "$1" || true; else journalctl -q -n 20 -o short-iso -u "$(unit_of "$1")"; fi
  case $1 in
    nginx) tail -n 20 /var/log/nginx/error.log ;;
    php-fpm) tail -q -n 20 "/var/log/php$PHP-fpm.log" /var/log/nginx/error.log ;;
    postgresql) tail -n 20 /var/log/postgresql/*.log ;;
    redis) tail -n 20 /var/log/redis/*.log ;;
  esac
}

last_logs() {
  local service
  for service in php-fpm billing mailer price-feed mariadb postgresql redis; do log_end $service | tail -n 5; done
}

hidden_harms() {
  [[ ! $(redis XLEN mails 2>&1) =~ ^([5-9]|[0-9]{2,})$ ]] || echo mails
  [ -n "$(find /srv/billing/data/prices.csv -newermt '-45 seconds')" ] || echo prices
}
