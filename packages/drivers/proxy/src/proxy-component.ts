// The components NAME-proxy and NAME-sentinel, which every host runs for a program with `proxy`, and for a database with
// `replication.proxy` or `.sentinel`.

import { fileURLToPath } from 'node:url';
import { type Front, frontsOf, LOG_DEFAULTS } from '@reknit/config';
import type { UpstreamFile } from '@reknit/fleet';
import type { ProcessComponent } from '@reknit/kinds';
import { ADDRESS_VARIABLE } from '@reknit/kinds';
import type { BalancerSettings } from './balancer.js';
import type { FrontSettings } from './front.js';
import { listPathOf } from './instance-list.js';

/** They stand for the program in a declaration, which therefore stays the same when an upgrade moves Reknit or Node.js. */
const PROGRAMS: Readonly<Record<Front['kind'], string>> = {
  proxy: 'reknit-proxy:',
  sentinel: 'reknit-sentinel:',
  balancer: 'reknit-balancer:',
};
/** An instance gets its stop signal when its connections through the proxy have ended, or after this time, because some never do. */
const DRAIN_MS = 1000;

export const isFront = ({ command }: Pick<ProcessComponent, 'command'>): boolean =>
  Object.values(PROGRAMS).includes(command[0] ?? '');

export const isBalancer = ({ command }: Pick<ProcessComponent, 'command'>): boolean => command[0] === PROGRAMS.balancer;

export const componentBehind = ({ command }: ProcessComponent): string | undefined =>
  isFront({ command }) ? (JSON.parse(command[1]!) as FrontSettings).component : undefined;

/** True if both are the same proxy or sentinel, and their commands differ in nothing but the peers. */
export function differOnlyInPeers(before: ProcessComponent, after: ProcessComponent): boolean {
  if (!isFront(before) || isBalancer(before) || before.command[0] !== after.command[0]) return false;
  const [old, next] = [before, after].map(({ command }) => JSON.stringify({ ...JSON.parse(command[1]!), peers: undefined }));
  return old === next;
}

export function withProxyProgram(command: readonly string[]): readonly string[] {
  if (!isFront({ command })) return command;
  const main = fileURLToPath(new URL('proxy-main.js', import.meta.url));
  const kind = (['sentinel', 'balancer'] as const).filter((each) => PROGRAMS[each] === command[0]);
  return [process.execPath, '--max-semi-space-size=1', main, ...command.slice(1), ...kind];
}

/** Returns the lists that the agent keeps for the proxies of programs. @param directory that of the process driver */
export const listsOf = (components: readonly ProcessComponent[], directory: string): readonly UpstreamFile[] =>
  components.filter(isBalancer).map((each) => ({
    component: componentBehind(each)!,
    file: listPathOf(directory, each.name),
    format: 'reknit',
    proxy: [each.name],
    settleMs: DRAIN_MS,
    ...(each.holdMs !== undefined && { holdMs: each.holdMs }),
  }));

export interface ProxyHost {
  readonly name: string;
  readonly address: string;
  /** Its position in the fleet, counted from 1. It keeps the names of the instances apart. */
  readonly number: number;
}

/** @param host undefined without a fleet */
export const frontComponentsOf = (behind: ProcessComponent, host: ProxyHost | undefined): readonly ProcessComponent[] =>
  frontsOf(behind).flatMap((front) => componentOf(front, behind, host) ?? []);

export const proxyOf = (database: ProcessComponent, host: ProxyHost | undefined): ProcessComponent | undefined =>
  frontComponentsOf(database, host).find(({ command }) => command[0] === PROGRAMS.proxy);

function settingsOf(
  { kind, port }: Front,
  { name: component, replication }: ProcessComponent,
  address: string,
): FrontSettings | BalancerSettings | undefined {
  if (kind === 'balancer') return { component, address, port };
  const { routePort, peers = [] } = replication ?? {};
  const targets = peers.map((peer) => ({ address: peer.address, port: peer.port }));
  return routePort === undefined ? undefined : { component, address, port, routePort, peers: targets };
}

function componentOf(front: Front, behind: ProcessComponent, host: ProxyHost | undefined): ProcessComponent | undefined {
  const { kind, name, port } = front;
  const { listen, holdMs } = behind.proxy ?? {};
  const address = listen ?? host?.address.replace(/^\[|\]$/g, '') ?? '127.0.0.1';
  const settings = settingsOf(front, behind, address);
  if (settings === undefined) return undefined;
  // Whatever it binds beyond the loopback, it answers on 127.0.0.1 too.
  const probed = listen === undefined ? host?.address : listen === '::1' ? '[::1]' : /^127\..*/.exec(listen)?.[0];
  const listener = `${probed ?? '127.0.0.1'}:${port}`;
  return {
    driver: 'process',
    name,
    instances: 1,
    ...(host === undefined ? {} : { firstInstance: host.number }),
    command: [PROGRAMS[kind], JSON.stringify(settings)],
    ...(holdMs === undefined ? {} : { holdMs }),
    cwd: '/',
    env: { [ADDRESS_VARIABLE]: address },
    ports: [port],
    stop: { signal: 'SIGTERM' },
    log: LOG_DEFAULTS,
    config: [],
    // A regular probe would open a connection to an instance each time.
    detect: [],
    verify: { probes: [{ probe: { kind: 'tcp', name: `tcp ${listener}`, address: listener }, timeoutMs: 5000 }] },
    policy: {
      mode: 'active',
      dependsOn: [],
      maxConcurrent: 1,
      group: name,
      ...(host === undefined ? {} : { hosts: [host.name], whenCutOff: 'run' }),
    },
  };
}
