// The declaration that `reknit scale` leads to.

import { type Said, say } from '@reknit/base/codes';
import { isStartedByAgent, type ProcessComponent } from '@reknit/kinds';
import { isFront } from '@reknit/proxy';
import { type PlanRefusal, refusal, type Target, type WantedChange } from './contract.js';
import { componentsIn, type HostsAnswer, type Scope, withUnknownHosts } from './shares.js';

const PORT_MAX = 65_535;

export function targetOfScale(
  scope: Scope,
  { name, instances }: WantedChange & { readonly kind: 'scale' },
  present: HostsAnswer,
): Target | PlanRefusal {
  const all = componentsIn(present.shares);
  const scaled = (each: ProcessComponent): ProcessComponent => ({ ...each, ports: portsFor(each, instances, all), instances });
  const component = all.find((each) => each.name === name);
  const obstacle = component === undefined ? sayUnknownComponent(scope, name, all) : whyNotScalable(scaled(component));
  if (obstacle !== undefined) return refusal('invalid', obstacle);
  const shares = present.shares.map((share) => ({
    ...share,
    components: share.components.map((each) => (each.name === name ? scaled(each) : each)),
  }));
  return { shares: withUnknownHosts(shares, present) };
}

export function sayUnknownComponent(
  { config: { gossip, dataDir }, isFleet }: Omit<Scope, 'call'>,
  name: string,
  all: readonly ProcessComponent[],
): Said {
  const known = all.map((each) => each.name).join(', ');
  const saying = (text: string): Said => ({ ...say('command.unknown-component', { name, known }), text });
  if (gossip !== undefined && !isFleet) {
    const cure = gossip.remoteCommands === true ? 'name a host that has it with  --host NAME' : 'type this on a host that has it';
    return saying(`host ${gossip.host} has ${known === '' ? 'no components' : `no component "${name}", only ${known}`}; ${cure}`);
  }
  const cure = known === '' ? 'the nodes of the store are changed with  reknit member' : `there are ${known}`;
  return saying(`there is no component "${name}" ${isFleet ? 'on any host that answers' : `in ${dataDir}`}; ${cure}`);
}

function whyNotScalable(component: ProcessComponent): Said | undefined {
  const { name, instances, ports, policy, replication } = component;
  if (component.schedule !== undefined) return say('change.scales-schedule', { name });
  if (instances > 1 && isFront(component)) return say('change.scales-front', { name });
  if (instances > 1 && replication !== undefined && policy.hosts !== undefined) return say('change.scales-database', { name });
  if (instances > 1 && policy.oncePerFleet) return say('change.scales-job', { name });
  if (!isStartedByAgent(component)) return say('change.scales-observed', { name });
  if (ports.length === 0 || ports.length >= instances) return undefined;
  const count = ports.length === 1 ? '1 port' : `${ports.length} ports`;
  return say('change.too-few-ports', { name, count, ports: ports.join(', '), instances });
}

/** Continues evenly spaced ports, as a first port in the file would. Returns those that it has if they cannot be continued. */
export function portsFor(component: ProcessComponent, instances: number, all: readonly ProcessComponent[]): readonly number[] {
  const { name, ports, replication } = component;
  const [first = 0, second = first + 1] = ports;
  // The instances of a database know each other's ports, and each host has one proxy.
  if (ports.length === 0 || ports.length >= instances || replication !== undefined || isFront(component)) return ports;
  const more = Array.from({ length: instances }, (_, at) => first + at * (second - first));
  const taken = all.filter((each) => each.name !== name).flatMap((each) => [...each.ports, each.replication?.routePort]);
  const fits = more.every(
    (port, at) => port === (ports[at] ?? port) && port >= first && port <= PORT_MAX && !taken.includes(port),
  );
  return fits ? more : ports;
}
