// Recognises reverse proxies and databases among plain programs, by the names of their processes.
import { readProcFile } from '@reknit/linux';

export type ProgramKind = 'proxy' | 'database';

/** The processes of a server with many workers are all alike. */
const PROCESSES_MAX = 12;

const WRAPPER = /^(?:(?:ba|da)?sh|sudo|tini|dumb-init|docker(?:-init)?|podman|)$/;
/** Apache is left out, because it often runs the application itself. */
const PROXY = /^(?:nginx|openresty|haproxy|caddy|traefik|envoy)$/;
/** The kernel cuts a name at 15 characters. */
const DATABASE =
  /^(?:postgres|postmaster|mysqld|mariadbd|mongod|(?:redis|valkey|keydb)-server|dragonfly|memcached|etcd|clickhouse.*|cockroach|influxd|nats-server|rabbitmq-server|minio|meilisearch)$/;
/** The usual ports of PostgreSQL, MySQL, Redis, MongoDB, memcached, Elasticsearch, Cassandra, RabbitMQ and Kafka. */
const DATABASE_PORTS: readonly number[] = [5432, 3306, 6379, 27017, 11211, 9200, 9042, 5672, 9092];

export const processNamesOf = (pids: readonly number[]): readonly string[] =>
  pids.slice(0, PROCESSES_MAX).map((pid) => readProcFile(pid, 'comm').trim());

export const programsOf = (pids: readonly number[]): readonly string[] => [...new Set(processNamesOf(pids))];

/** Servers on the JVM are all called `java`, so a port counts too. */
export function kindOf(names: readonly string[], ports: readonly number[]): ProgramKind | undefined {
  const servers = names.filter((name) => !WRAPPER.test(name));
  // A container may run its application beside nginx.
  if (servers.length > 0 && servers.every((name) => PROXY.test(name))) return 'proxy';
  return names.some((name) => DATABASE.test(name)) || ports.some((port) => DATABASE_PORTS.includes(port))
    ? 'database'
    : undefined;
}
