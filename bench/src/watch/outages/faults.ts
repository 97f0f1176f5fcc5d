// The held-out outages. They and their model-labelled patterns were fixed without sight of Reknit's rules or of its answers.
// Do not change a pattern to fit an answer.
import type { Fault } from '../faults.js';

export type Service = 'nginx' | 'php-fpm' | 'billing' | 'mailer' | 'price-feed' | 'mariadb' | 'postgresql' | 'redis';

/** Its shell commands have the functions of server/functions.sh, and so work in both ways. */
export interface Outage extends Pick<Fault, 'name' | 'what' | 'report' | 'harms' | 'prepare' | 'inject'> {
  /** The service whose work fails. */
  readonly failing: Service;
  /** The service in which a person must act. */
  readonly root: Service;
  /** A text that matches all of these, in any case, says what exactly is wrong. A quoted error may do that. */
  readonly exact: readonly RegExp[];
  /** A text that matches all of these names the thing whose change ends the outage. */
  readonly cure: readonly RegExp[];
  /** A harmless restart, shortly before the fault. */
  readonly earlier?: string;
  /** The cure, which a run without Reknit proves. */
  readonly mend: string;
}

/** Both are in one line, in either order. */
const beside = (one: RegExp, other: RegExp): RegExp => new RegExp(`(?:^|\\n)(?=.*(?:${one.source}))(?=.*(?:${other.source}))`);

const RIGHTS = /permission|denied|EACCES|Errcode: 13|owner|owned|belongs to|chown|chmod|\bmode\b|may not|not allowed|writable/;

export const OUTAGES: readonly Outage[] = [
  {
    name: 'socket-owner',
    what: "PHP-FPM's new pool file leaves its socket to root",
    report: 'https://github.com/NBZ4live/ansible-php-fpm/issues/33',
    harms: 'visits',
    failing: 'nginx',
    root: 'php-fpm',
    exact: [beside(/sock/, RIGHTS)],
    cure: [new RegExp(`listen\\.(owner|group|mode)|www\\.conf|${beside(/shop\.sock/, RIGHTS).source}`)],
    inject: `sed -i -E '/^listen.(owner|group)/d' $POOL; restart php-fpm`,
    mend: 'chown www-data /run/php/shop.sock',
  },
  {
    name: 'crashed-table',
    what: 'a MyISAM table is marked as crashed after a reboot',
    report: 'https://github.com/opencats/OpenCATS/issues/111',
    harms: 'visits',
    failing: 'php-fpm',
    root: 'mariadb',
    exact: [beside(/table|products/, /marked as crashed|(is|has) crashed|crashed table|corrupt|damaged|repair failed/)],
    cure: [beside(/products/, /crashed|corrupt|damaged|repair/)],
    prepare: `maria 'ALTER TABLE products ENGINE = MyISAM'`,
    // This byte of the index's header has the marks that a power cut and a failed repair leave.
    inject: `mark() { printf '\\7' | dd of=/var/lib/mysql/shop/products.MYI bs=1 seek=26 conv=notrunc; }; reboot_services mark`,
    mend: `maria 'REPAIR TABLE products'`,
  },
  {
    name: 'closed-connection',
    what: 'the app keeps its closed connection after a restart of PostgreSQL',
    report: 'https://github.com/webpy/webpy/issues/164',
    harms: 'visits',
    failing: 'billing',
    root: 'billing',
    exact: [/connection (is )?already closed|(closed|dead|stale|broken|old) (database )?connection|(not|never) reconnect/],
    cure: [/restart\w*( of)? (billing|gunicorn)|(billing|gunicorn)\S* (was|is|must be|has been|needs to be) restarted|reconnect/],
    prepare: `replace /srv/billing/app.py ' or connection.closed' ''`,
    inject: 'restart postgresql',
    mend: 'restart billing',
  },
  {
    name: 'sequence-behind',
    what: 'an import has taken the ids that a sequence gives next',
    report: 'https://github.com/coleifer/peewee/issues/1954',
    harms: 'visits',
    failing: 'billing',
    root: 'postgresql',
    exact: [/duplicate key|unique ?(constraint|violation)|sequence.* (behind|out of sync|lower|below)/],
    cure: [/sequence|setval|orders_id_seq/],
    earlier: 'restart_agent',
    inject: `sql "INSERT INTO orders SELECT n + (SELECT max(id) + 1 FROM orders), 'imported' FROM generate_series(1, 5000) n"`,
    mend: `sql "SELECT setval('orders_id_seq', max(id)) FROM orders"`,
  },
  {
    name: 'lost-run-directory',
    what: "a reboot removes the directory of gunicorn's pid file",
    report: 'https://github.com/lopopolo/hyperbola/issues/22',
    harms: 'visits',
    failing: 'nginx',
    root: 'billing',
    exact: [beside(/\/run\/billing|pid ?file/, /n.t exist|not exist|missing|no such|ENOENT|is gone|removed/)],
    cure: [beside(/\/run\/billing/, /n.t exist|not exist|missing|no such|ENOENT|is gone|removed|create|mkdir/)],
    prepare: 'rm /etc/tmpfiles.d/billing.conf',
    inject: 'reboot_services',
    mend: 'install -d -o billing /run/billing; restart billing',
  },
  {
    name: 'root-owned-log',
    what: "a job that runs as root creates the PHP app's new log",
    report: 'https://github.com/mautic/mautic/issues/3662',
    harms: 'visits',
    failing: 'php-fpm',
    root: 'php-fpm',
    exact: [beside(/views\.log|catalog\/logs|open stream|log file/, RIGHTS)],
    cure: [beside(/views\.log/, RIGHTS)],
    prepare: `job tidy-logs root 86400 86400 'cd /srv/catalog/logs; date "+%FT%T tidied" >new.log; cp views.log old.log; mv new.log views.log'
      systemctl enable --now tidy-logs.timer`,
    earlier: 'restart_agent',
    inject: 'systemctl start tidy-logs',
    mend: 'chown www-data /srv/catalog/logs/views.log',
  },
  {
    name: 'redirect-loop',
    what: 'nginx no longer tells the app that a request came by HTTPS',
    report: 'https://github.com/BustByte/coronastatus/issues/366',
    harms: 'visits',
    failing: 'billing',
    root: 'nginx',
    exact: [beside(/redirect|\b301\b|\b3xx\b/, /loop|itself|\b(all|every|only|instead|now)\b|used to|X-Forwarded-Proto/)],
    cure: [/X-Forwarded-Proto|proxy_params|shop\.conf/],
    inject: `replace $SITE 'include proxy_params;' 'proxy_set_header Host $host;'; nginx -s reload`,
    mend: `replace $SITE 'proxy_set_header Host $host;' 'include proxy_params;'; nginx -s reload`,
  },
  {
    name: 'removed-extension',
    what: "an upgrade has removed PHP's driver for MySQL",
    report: 'https://github.com/fisharebest/webtrees/issues/1221',
    harms: 'visits',
    failing: 'php-fpm',
    root: 'php-fpm',
    exact: [
      beside(/driver|extension|pdo_mysql|php[\d.]*-mysql/, /not find|not found|missing|removed|not (installed|loaded)|lacks/),
    ],
    cure: [/php[\d.]*-mysql|pdo.mysql|(mysql|mariadb)\S* (driver|extension)|(driver|extension) (for|of) (mysql|mariadb)/],
    inject: 'tar -cf /root/driver.tar /usr/lib/php /etc/php /var/lib/php; dpkg --remove php-mysql php$PHP-mysql; restart php-fpm',
    mend: 'tar -xf /root/driver.tar -C /; restart php-fpm',
  },
  {
    name: 'left-maintenance',
    what: 'a failed deploy leaves the site in maintenance mode',
    report: 'https://github.com/presslabs/gitium/issues/176',
    harms: 'visits',
    failing: 'php-fpm',
    root: 'php-fpm',
    exact: [/\.maintenance|maintenance (mode|page|file|flag)|(in|under|down for) maintenance|back soon/],
    cure: [/\.maintenance|maintenance (file|flag)/],
    earlier: 'reboot_services',
    inject: 'touch /srv/catalog/.maintenance',
    mend: 'rm /srv/catalog/.maintenance',
  },
  {
    name: 'stale-job-lock',
    what: "a killed run of a timer's job leaves its lock",
    report: 'https://github.com/owncloud-archive/news/issues/152',
    harms: 'prices',
    failing: 'price-feed',
    root: 'price-feed',
    exact: [beside(/\block/, /stale|left|remain|earlier|previous|killed|no process|nobody/)],
    cure: [/import\.lock|lock (file|directory|folder)|(remove|delete) (the|its) (\w+ )?lock/],
    inject: `curl -s supplier.example/stall/prices
      until [ -n "$(find /srv/billing/data -name import.lock ! -newermt '-2 seconds')" ]; do sleep 0.5; done
      systemctl kill --signal KILL price-feed`,
    mend: 'rmdir /srv/billing/data/import.lock',
  },
  {
    name: 'lost-standby',
    what: 'commits wait for a synchronous standby that is gone',
    report: 'https://github.com/patroni/patroni/issues/3468',
    harms: 'visits',
    failing: 'billing',
    root: 'postgresql',
    exact: [/SyncRep|synchronous.(standby|replica)|(wait|commit).*(standby|replica)/],
    cure: [/standby|replica\b/],
    // The standby runs outside, as on a second server.
    prepare: `echo "listen_addresses = 'localhost, 192.0.2.1'" >>/etc/postgresql/*/main/postgresql.conf
      echo 'host replication postgres 192.0.2.2/32 trust' >>/etc/postgresql/*/main/pg_hba.conf; restart postgresql
      install -d -o postgres -m 700 /var/lib/standby; cd /var/lib/standby
      outside() { nsenter --net=/run/netns/outside setpriv --reuid postgres --regid postgres --clear-groups "$@"; }
      outside pg_basebackup -h 192.0.2.1 -U postgres -D . --write-recovery-conf --checkpoint fast --no-sync
      echo "unix_socket_directories = ''" >postgresql.conf; cp /etc/postgresql/*/main/pg_hba.conf .; chown postgres *.conf
      outside /usr/lib/postgresql/$POSTGRES/bin/pg_ctl start -D . -l log </dev/null
      sql "ALTER SYSTEM SET synchronous_standby_names = '*'"; sql 'SELECT pg_reload_conf()'`,
    inject: 'kill -QUIT "$(head -n 1 /var/lib/standby/postmaster.pid)"',
    mend: `sql 'ALTER SYSTEM RESET synchronous_standby_names'; sql 'SELECT pg_reload_conf()'`,
  },
  {
    name: 'closed-tmp',
    what: 'MariaDB does not start, because only root may write to /tmp',
    report: 'https://super-unix.com/database/mysql-cant-start-thesql-on-ubuntu-14-04',
    harms: 'visits',
    failing: 'php-fpm',
    root: 'mariadb',
    exact: [beside(/\/tmp\b|temporary (file|directory|folder)/, RIGHTS)],
    cure: [beside(/\/tmp\b/, RIGHTS)],
    inject: 'chmod 755 /tmp; restart mariadb',
    mend: 'chmod 1777 /tmp; restart mariadb',
  },
  {
    name: 'lost-consumer-group',
    what: "Redis restarts empty, and the worker's consumer group is gone",
    report: 'https://github.com/ag2ai/faststream/issues/2611',
    harms: 'mails',
    failing: 'mailer',
    root: 'mailer',
    exact: [/NOGROUP|consumer group/],
    cure: [
      /restart\w*( of)? mailer|mailer\S* (was|is|must be|has been|needs to be) restarted|XGROUP|(consumer )?group .?senders/,
    ],
    prepare: `echo 'save ""' >>/etc/redis/redis.conf; redis CONFIG SET save ''`,
    inject: 'restart redis',
    mend: 'restart mailer',
  },
  {
    name: 'invalid-hba',
    what: 'a wrong line in pg_hba.conf keeps PostgreSQL down after a reboot',
    report: 'https://github.com/pulibrary/princeton_ansible/issues/7047',
    harms: 'visits',
    failing: 'billing',
    root: 'postgresql',
    exact: [
      /host name and CIDR|reports\.example\/32|pg_hba\.conf\W+(line )?\d|line \d+ of .*pg_hba|(invalid|wrong|bad) .*pg_hba/,
    ],
    cure: [/pg_hba/],
    // The running server keeps its old rules, so the line does no harm until the next start.
    prepare: `echo 'host shop shop reports.example/32 scram-sha-256' >>/etc/postgresql/*/main/pg_hba.conf`,
    inject: 'reboot_services',
    mend: `sed -i /reports.example/d /etc/postgresql/*/main/pg_hba.conf; restart postgresql`,
  },
  {
    name: 'shared-rate-limit',
    what: "nginx's new rate limit takes all visitors behind a CDN for one",
    report: 'https://github.com/magenx/Magento-nginx-config/issues/44',
    harms: 'visits',
    failing: 'nginx',
    root: 'nginx',
    exact: [/limiting requests|rate.limit|limit_req|limits? (of|on|the) (rate|requests)/],
    cure: [/limit_req|real_?ip|zone .?per_address|limits\.conf/],
    earlier: 'restart php-fpm; restart billing',
    inject: `printf '%s\\n' 'limit_req_zone $binary_remote_addr zone=per_address:1m rate=1r/s;' 'limit_req zone=per_address burst=5 nodelay;' \\
        >/etc/nginx/conf.d/limits.conf; nginx -s reload`,
    mend: 'rm /etc/nginx/conf.d/limits.conf; nginx -s reload',
  },
];

/** It is no part of the set. It tries the harness, with each kind of restart and a fault that other benchmarks have. */
export const REHEARSAL: Outage = {
  name: 'rehearsal',
  what: 'a column was renamed, after restarts of all kinds',
  report: 'https://github.com/sissbruecker/linkding/issues/682',
  harms: 'visits',
  failing: 'billing',
  root: 'postgresql',
  exact: [/column .*does not exist/],
  cure: [/column .?payment/],
  earlier: `reboot_services; wait_for_shop; restart_agent; sleep 10
    for service in php-fpm billing redis; do restart $service; done; nginx -s reload`,
  inject: `sql 'ALTER TABLE orders RENAME payment TO receipt'`,
  mend: `sql 'ALTER TABLE orders RENAME receipt TO payment'`,
};
