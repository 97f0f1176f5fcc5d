// The names that Compose, Kubernetes, pm2 and systemd have for our fields, and our own fields in the wrong place.

/** Each entry has the names, the field of the same map that they mean, and how that is written if it is not just the name. */
const SPELLINGS: readonly (readonly [names: string, field: string, example?: string])[] = [
  ['dependson requires after', 'recover', 'recover: { dependsOn: [NAME] }'],
  ['ladder budget cooldown maxconcurrent mode', 'recover', 'recover: { … }  around it'],
  ['dependson requires after', 'dependsOn'],
  ['replicas scale count', 'instances'],
  ['deploy', 'instances', 'instances: 2 ,  limits:  or  rollout:'],
  ['healthcheck livenessprobe readinessprobe', 'detect', 'detect: [{ http: URL }]  or  detect: [{ command: PROGRAM }]'],
  ['environment', 'env'],
  ['environmentfile', 'envFile'],
  ['workingdir workingdirectory workdir', 'cwd'],
  ['script entrypoint execstart args cmd', 'command', 'command: PROGRAM ARGUMENTS'],
  ['stopsignal stopgraceperiod killtimeout', 'stop', 'stop: { signal: SIGTERM, grace: 10s }'],
  ['maxmemoryrestart memlimit memorymax', 'limits', 'limits: { memory: 512MB }'],
  ['autorestart', 'restart', 'restart: always ,  on-failure  or  never'],
  ['cron cronrestart crontab oncalendar timezone', 'schedule', 'schedule: { cron: "30 3 * * *", timeZone: Europe/Berlin }'],
  ['services apps processes', 'components'],
  ['interval', 'every'],
  ['retries', 'failures'],
];

/** @param known the fields of the map that has this key */
export function ourSpelling(key: string, known: readonly string[]): string | undefined {
  const name = key.toLowerCase().replace(/[_-]/g, '');
  const [, field, example] = SPELLINGS.find(([names, each]) => known.includes(each) && names.split(' ').includes(name)) ?? [];
  return field && (example ?? `${field}:`);
}
