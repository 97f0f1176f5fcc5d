// What the watch costs beside many idle services.
import { resolve } from 'node:path';
import { setTimeout as sleep } from 'node:timers/promises';
import { fixed, table } from '../report/table.js';
import { bootMachine, CHECKOUT, type TestMachine } from './machine.js';

/** The agent looks for new services more often after its start, and gives memory back only after a while. */
const SETTLE_MS = 70_000;
const MEASURED_MS = 120_000;
const WATCH = 'system.slice/reknit-watch.service';
const REFERENCE = 'system.slice/run-reference.service';
const OWNERS = ['init.scope', 'system.slice/docker.service', 'system.slice/dbus.service'];
/** With a copy of Node.js, the watch shares no page with anything else on the host. */
const REKNIT = '/opt/own/node /opt/checkout/packages/cli/dist/main.js';

const UNIT = `[Service]
ExecStart=/usr/bin/perl -MSocket -e 'socket(S, PF_INET, SOCK_STREAM, 0); bind(S, sockaddr_in(%i, INADDR_LOOPBACK)); listen(S, 1); sleep'`;

/** The same watch takes twice the processor time on a slower machine, so it is compared with what this program takes beside it. */
const POLLER = `setInterval(() => { for (let n = 0; n < 50; n++) fs.readFileSync('/proc/self/stat', 'utf8').split(' '); }, 1000);`;

const TITLES = {
  cpuPercent: 'CPU, % of one core',
  timesReference: 'CPU, times that of the reference',
  ownersPercent: 'CPU of systemd, D-Bus and Docker, %',
  pssMb: 'PSS of all its processes, MB',
  ownMb: 'anonymous PSS, MB',
  onceSeconds: '--once, s',
  onceCpuSeconds: '--once, s of CPU',
} as const;

export type Cost = Readonly<Record<keyof typeof TITLES, number>>;

async function cpuSeconds(machine: TestMachine, cgroups: readonly string[]): Promise<number> {
  const files = cgroups.map((cgroup) => `${cgroup}/cpu.stat`).join(' ');
  return Number(await machine.run(`cd /sys/fs/cgroup; cat ${files} | awk '/^usage_usec/ { sum += $2 } END { print sum / 1e6 }'`));
}

/** The machine needs Docker and the image `app`. */
export async function startIdleServices(machine: TestMachine, counts: Record<'units' | 'containers', number>): Promise<void> {
  await machine.write('/etc/systemd/system/idle@.service', UNIT);
  await machine.run(`systemctl start $(seq -f idle@%g 10001 ${10_000 + counts.units})
    for n in $(seq ${counts.containers}); do docker run -d --network none --name box$n app sleep infinity; done
    mkdir /opt/own; cp "$(command -v node)" /opt/own/node`);
}

/** The watch still runs afterwards. */
export async function measureCost(machine: TestMachine): Promise<Cost> {
  const ownersBefore = await cpuSeconds(machine, OWNERS);
  const times = await machine.run(`TIMEFORMAT='%R %U %S'; { time ${REKNIT} watch --once >/dev/null; } 2>&1`);
  const [onceSeconds, user, system] = times.split(' ').map(Number);
  const onceCpuSeconds = user! + system! + (await cpuSeconds(machine, OWNERS)) - ownersBefore;

  await machine.run(`${REKNIT} unit --watch >/etc/systemd/system/reknit-watch.service; systemctl start reknit-watch`);
  await machine.run(`systemd-run --unit run-reference node -e "${POLLER}"`);
  await sleep(SETTLE_MS);
  const used = (): Promise<number[]> => Promise.all([[WATCH], OWNERS, [REFERENCE]].map((each) => cpuSeconds(machine, each)));
  const before = await used();
  await sleep(MEASURED_MS);
  const [cpuPercent, ownersPercent, referencePercent] = (await used()).map(
    (seconds, at) => (100_000 * (seconds - before[at]!)) / MEASURED_MS,
  );
  const rollups = `$(sed 's#.*#/proc/&/smaps_rollup#' /sys/fs/cgroup/${WATCH}/cgroup.procs)`;
  const sumMb = async (field: string): Promise<number> =>
    Number(await machine.run(`cat ${rollups} | awk '/^${field}:/ { sum += $2 } END { print sum / 1024 }'`));
  return {
    cpuPercent: cpuPercent!,
    timesReference: cpuPercent! / referencePercent!,
    ownersPercent: ownersPercent!,
    pssMb: await sumMb('Pss'),
    ownMb: await sumMb('Pss_Anon'),
    onceSeconds: onceSeconds!,
    onceCpuSeconds,
  };
}

export const renderCosts = (costs: Readonly<Record<string, Cost>>): string =>
  table(
    ['cost', ...Object.keys(costs)],
    Object.entries(TITLES).map(([name, title]) => [
      title,
      ...Object.values(costs).map((cost) => fixed(cost[name as keyof Cost], 2)),
    ]),
  );

/** Each checkout gets a machine with 50 services. They are measured at the same time, so that they meet the same noise. */
export async function compareCosts(baseline: string | undefined): Promise<string> {
  await using stack = new AsyncDisposableStack();
  const boot = async (checkout: string): Promise<TestMachine> => {
    const machine = stack.adopt(await bootMachine({ services: ['docker'], images: ['app'], checkout }), (each) => each.stop());
    await startIdleServices(machine, { units: 25, containers: 25 });
    return machine;
  };
  const machines = await Promise.all([CHECKOUT, ...(baseline === undefined ? [] : [resolve(baseline)])].map(boot));
  const [own, other] = await Promise.all(machines.map(measureCost));
  return renderCosts({ 'this checkout': own!, ...(other && { baseline: other }) });
}
