// Checks that the hosts reach each other's ports. A host on which nothing runs yet listens on them for the trial.
import { shellWord } from '@reknit/base';
import { reasonOf } from '../common/operation-error.js';
import { hostPort } from '../machines/settings.js';
import type { FleetFolder } from './fleet-folder.js';
import { HOMES } from './host-paths.js';
import { type HostPlan, portsOf } from './plan.js';
import type { RemoteHost } from './remote-host.js';
import { UNTIL_RELEASED } from './ssh.js';

export interface PlannedHost {
  readonly host: RemoteHost;
  readonly plan: HostPlan;
}

export interface Problem {
  readonly host: string | null;
  readonly text: string;
}

const LISTEN = `let left = targets.length;
for (const target of targets)
  net.createServer((socket) => socket.destroy())
    .on("error", (error) => { console.error(error.message); process.exit(1); })
    .listen(target, () => --left || console.log("listening"));
child_process.spawn("sh", ["-c", ${JSON.stringify(UNTIL_RELEASED)}], { stdio: [0, "ignore", "ignore"] }).on("exit", () => process.exit());`;

/** It prints the index of each target that it cannot reach, and the reason. */
const CONNECT = `targets.forEach((target, at) => {
  const socket = net.connect({ ...target, timeout: 10000 }, () => socket.destroy());
  socket.on("timeout", () => { console.log(at, "ETIMEDOUT"); socket.destroy(); }).on("error", ({ code }) => console.log(at, code));
});`;

type Target = PlannedHost & { readonly port: number };

function scriptOf({ program }: HostPlan, code: string, targets: readonly Target[]): string {
  const home = program === 'install' || program === 'upgrade' ? HOMES.next : HOMES.current;
  const addresses = targets.map(({ host, port }) => ({ host: host.machine.address, port }));
  return `exec ${home}/node/bin/node -e ${shellWord(`const targets = ${JSON.stringify(addresses)};\n${code}`)}`;
}

/** The hosts must have their uploads, which bring Node.js. */
export async function checkNetwork(folder: FleetFolder, hosts: readonly PlannedHost[]): Promise<readonly Problem[]> {
  const targets = hosts.flatMap((each) => portsOf(folder, each.host.machine).map((use) => ({ ...each, ...use })));
  const problems: Problem[] = [];
  const listen = ({ host, plan }: PlannedHost): Promise<AsyncDisposable | undefined> => {
    const own = targets.filter((target) => target.host === host);
    return host.shell
      .hold('listen on its ports', scriptOf(plan, LISTEN, own))
      .catch((error: unknown) => void problems.push(problemOf(host.name, error)));
  };
  const listeners = await Promise.all(hosts.filter(({ plan }) => !plan.isRunning).map(listen));
  try {
    if (problems.length > 0) return problems;
    const shared = targets.filter(({ purpose, keyspace }) => purpose !== 'metrics' && keyspace === undefined);
    return (await Promise.all(hosts.map((from) => unreachableFrom(from, shared, folder)))).flat();
  } finally {
    for (const listener of listeners) await listener?.[Symbol.asyncDispose]();
  }
}

async function unreachableFrom(
  { host, plan }: PlannedHost,
  all: readonly Target[],
  folder: FleetFolder,
): Promise<readonly Problem[]> {
  const targets = all.filter((target) => target.host !== host && !(plan.isRunning && target.plan.isRunning));
  if (targets.length === 0) return [];
  const output = await host.shell.run('test the ports of the other hosts', scriptOf(plan, CONNECT, targets));
  const failures = [...output.matchAll(/^(\d+) (\w+)$/gm)]
    .map(([, at, code]) => ({ ...targets[Number(at)]!, code }))
    // The member of a running host may be down, and need this very run to come back.
    .filter((target) => !(target.plan.isRunning && target.code === 'ECONNREFUSED'))
    .map((target) => `${target.host.name} at ${hostPort(target.host.machine, target.port)} (${target.code})`);
  const text = `it cannot reach ${failures.sort().join(', ')}; open the ports that  reknit ports -f ${folder.file}  lists`;
  return failures.length === 0 ? [] : [{ host: host.name, text }];
}

/** The errors of a remote shell begin with the host's name. */
export const problemOf = (host: string, error: unknown): Problem => ({ host, text: reasonOf(error).replace(`${host}: `, '') });
