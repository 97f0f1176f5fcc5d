// The probe that `reknit watch --print` suggests for a service, as comments of its file.

export interface ProbedService {
  readonly component: string;
  /** The names of its processes. */
  readonly programs: readonly string[];
  /** Each port of its own, with the address at which this machine reaches it. */
  readonly addresses: readonly { readonly port: number; readonly address: string }[];
  readonly hasHealthCheck: boolean;
}

const WEB_PORTS = [80, 3000, 5000, 8000, 8080];

const mysqlUser = (privilege: string): string =>
  `CREATE USER reknit IDENTIFIED BY '…'; GRANT PROCESS, ${privilege} ON *.* TO reknit`;

/** A server may have further ports, for its cluster or another protocol. */
const DATABASES = [
  {
    kind: 'postgres',
    program: /^(?:postgres|postmaster)$/,
    port: 5432,
    user: "CREATE USER reknit PASSWORD '…' IN ROLE pg_monitor",
  },
  { kind: 'mariadb', program: /^mariadbd$/, port: 3306, user: mysqlUser('SLAVE MONITOR') },
  { kind: 'mysql', program: /^mysqld$/, port: 3306, user: mysqlUser('REPLICATION CLIENT') },
  { kind: 'redis', program: /^(?:redis|valkey)-server$/, port: 6379, user: undefined },
] as const;

export function suggestionsFor({ component, programs, addresses, hasHealthCheck }: ProbedService): readonly string[] {
  const ofCheck = hasHealthCheck ? ['Its own health check is its probe.'] : [];
  const database = DATABASES.find(({ program }) => programs.some((name) => program.test(name)));
  const [lowest] = addresses.toSorted((a, b) => a.port - b.port);
  if (database !== undefined && lowest !== undefined) {
    const { address } = addresses.find(({ port }) => port === database.port) ?? lowest;
    return [
      ...ofCheck,
      `detect: [{ ${database.kind}: "${address}", password: { file: /etc/reknit/${component}.password } }]`,
      database.user === undefined ? 'Leave the password out if it has none.' : `That probe needs a user:  ${database.user}`,
    ];
  }
  const web = addresses.find(({ port }) => WEB_PORTS.includes(port));
  const probe = web === undefined ? addresses[0] && `tcp: "${addresses[0].address}"` : `http: "http://${web.address}/"`;
  return hasHealthCheck || probe === undefined ? ofCheck : [`detect: [{ ${probe} }]`];
}
