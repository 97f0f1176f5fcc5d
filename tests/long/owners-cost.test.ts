// What the watch costs beside many idle services. It prints the figures of docs/limits.md.
import { setTimeout as sleep } from 'node:timers/promises';
import { expect, it, onTestFinished } from 'vitest';
import { isCurrent } from '../../packages/cli/src/packed.js';
import { Machine } from '../owners/machine.js';
import { conditionsOf } from '../owners/watched.js';

/** The agent looks for new services more often after its start, and gives memory back only after a while. */
const SETTLE_MS = 70_000;
const MEASURED_MS = 120_000;
const BUNDLES = new URL('../../packages/cli/dist/packed/', import.meta.url);
const WATCH = 'system.slice/reknit-watch.service';
const REFERENCE = 'system.slice/run-reference.service';
const OWNERS = ['init.scope', 'system.slice/docker.service', 'system.slice/dbus.service'];

const UNIT = `[Service]
ExecStart=/usr/bin/perl -MSocket -e 'socket(S, PF_INET, SOCK_STREAM, 0); bind(S, sockaddr_in(%i, INADDR_LOOPBACK)); listen(S, 1); sleep'`;

/** The same watch takes twice the processor time on a slower machine, so its limit is a multiple of what this program takes beside it. */
const POLLER = `setInterval(() => { for (let n = 0; n < 50; n++) fs.readFileSync('/proc/self/stat', 'utf8').split(' '); }, 1000);`;

async function cpuSeconds(machine: Machine, cgroups: readonly string[]): Promise<number> {
  const files = cgroups.map((cgroup) => `${cgroup}/cpu.stat`).join(' ');
  return Number(await machine.run(`cd /sys/fs/cgroup; cat ${files} | awk '/^usage_usec/ { sum += $2 } END { print sum / 1e6 }'`));
}

// `pssMb` counts all processes of the watch. docs/limits.md compares the figures with the goals; these limits only stop growth.
it.each([
  { units: 25, containers: 25, limits: { timesReference: 18, pssMb: 90, onceCpuSeconds: 5 } },
  { units: 450, containers: 50, limits: { timesReference: 100, pssMb: 200, onceCpuSeconds: 15 } },
])(
  'the watch stays within its limits beside $units units and $containers containers',
  { timeout: 1_200_000 },
  async ({ units, containers, limits }) => {
    // Without its bundles the agent loads each module, which an installed one never does. That takes a quarter more memory.
    expect(isCurrent(BUNDLES), 'the bundles are stale; run npm run build').toBe(true);
    const machine = await Machine.boot({ services: ['docker'], images: ['app'] });
    onTestFinished(() => machine.stop());
    await machine.write('/etc/systemd/system/idle@.service', UNIT);
    // With a copy of Node.js, the watch shares no page with anything else on the host.
    await machine.run(`systemctl start $(seq -f idle@%g 10001 ${10_000 + units})
    for n in $(seq ${containers}); do docker run -d --network none --name box$n app sleep infinity; done
    mkdir /opt/own; cp "$(command -v node)" /opt/own/node`);
    const reknit = '/opt/own/node /opt/checkout/packages/cli/dist/main.js';

    const ownersBefore = await cpuSeconds(machine, OWNERS);
    const times = await machine.run(`TIMEFORMAT='%R %U %S'; { time ${reknit} watch --once >/dev/null; } 2>&1`);
    const [onceSeconds, user, system] = times.split(' ').map(Number);
    const onceCpuSeconds = user! + system! + (await cpuSeconds(machine, OWNERS)) - ownersBefore;

    await machine.run(`${reknit} unit --watch >/etc/systemd/system/reknit-watch.service; systemctl start reknit-watch`);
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
    const [pssMb, ownMb] = [await sumMb('Pss'), await sumMb('Pss_Anon')];

    const figures = {
      cpuPercent: cpuPercent!,
      timesReference: cpuPercent! / referencePercent!,
      ownersPercent: ownersPercent!,
      pssMb,
      ownMb,
      onceSeconds: onceSeconds!,
      onceCpuSeconds,
    };
    process.stdout.write(
      `${units + containers} services: ${Object.entries(figures)
        .map(([name, value]) => `${name} ${value.toFixed(2)}`)
        .join(', ')}\n`,
    );
    expect(Object.values(await conditionsOf(machine))).toEqual(Array(units + containers).fill('ok'));
    for (const [name, limit] of Object.entries(limits))
      expect.soft(figures[name as keyof typeof limits], name).toBeLessThanOrEqual(limit);
  },
);
