// Finds the ports for more instances than a component was declared with.

import type { ProcessComponent } from '@reknit/kinds';
import { isFront } from '@reknit/proxy';

const PORT_MAX = 65_535;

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
