// Whom an instance calls: what was seen, and what its settings or its owner declare. Nothing here does I/O.
import { addressesIn, hostNameIn, type LoggedError, onMachine, socketsIn, type TrafficFacts } from '@reknit/diagnosis/causes';
import type { Traffic } from '@reknit/model';
import { addressesInEnv } from '@reknit/owners';
import { componentBehind } from '@reknit/proxy';
import { machineId, reachedAt } from '../addresses.js';
import { declaredAddresses } from '../declared.js';
import type { Habits } from '../habits.js';
import type { SubjectView } from '../subject-view.js';
import { componentOf, type Service, type ServiceMap } from './service-map.js';

/** It stands for an address that no instance of the fleet can have, such as one on the loopback of a container. */
const NOWHERE = 'nowhere';

/** The services of a project often share one env file, so the variables of a database name servers that it never calls. */
export function namedBy({ managed, owned }: SubjectView, habits: Habits): readonly string[] {
  const { env } = managed.instance;
  if (owned !== undefined && habits.kind === 'database') return [];
  return [...habits.configured, ...declaredAddresses(managed, Object.entries(env)), ...(owned ? addressesInEnv(env) : [])];
}

/** Returns the services of this host that it was seen to call, the containers that it names, and what its owner says it requires. */
export function calleesOf(view: SubjectView, habits: Habits, map: ServiceMap): readonly Service[] {
  const seen = habits.callees.size === 0 ? [] : map.services.filter((each) => habits.callees.has(componentOf(each)));
  const named = namedBy(view, habits).flatMap((each) => map.find(each, view).container ?? []);
  const all = new Set([...seen, ...named, ...map.requiredBy(view)]);
  return [...all].filter((each) => componentOf(each) !== view.managed.component.name);
}

export function trafficOf(view: SubjectView, habits: Habits, map: ServiceMap): Traffic {
  // The address of a container may belong to another one by now, so such a call counts only as it was resolved at the time.
  const calls = [...habits.peers, ...namedBy(view, habits)]
    .map((each) => map.find(each, view))
    .flatMap(({ address, container }) => (container === undefined ? (address ?? []) : []));
  return {
    listens: habits.listens.length > 0 ? habits.listens : declaredListeners(view),
    calls,
    callees: calleesOf(view, habits, map).map(componentOf),
    holdsData: habits.kind === 'database',
    standsFor: componentBehind(view.managed.component),
  };
}

/** Says where the addresses and the names in the errors of an instance lead, and the other addresses that it is known to call. */
export function destinationsOf(
  known: readonly string[],
  errors: readonly LoggedError[],
  view: SubjectView,
  map: ServiceMap,
): Required<Pick<TrafficFacts, 'resolved' | 'subjects'>> {
  const mentioned = errors.flatMap((error) => [...addressesIn(error), ...socketsIn(error), hostNameIn(error) ?? []].flat());
  const [resolved, subjects] = [new Map<string, string>(), new Map<string, string>()];
  for (const called of new Set([...known, ...mentioned])) {
    const [{ address = NOWHERE }, service] = [map.find(called, view), map.serviceAt(called, view)];
    if (address !== onMachine(called, machineId())) resolved.set(called, address);
    if (service?.view.owned !== undefined) subjects.set(called, service.view.managed.instance.subject);
  }
  return { resolved: Object.fromEntries(resolved), subjects: Object.fromEntries(subjects) };
}

/** One that has never been well is known by its declared port. A job exposes the ports of its image too, so only published ones count. */
function declaredListeners({ managed: { instance }, owned }: SubjectView): readonly string[] {
  const { network } = owned ?? {};
  if (network !== undefined) return [...network.publishedPorts.values()].flatMap((port) => network.reachedAt(`0.0.0.0:${port}`));
  return instance.port === undefined ? [] : reachedAt(`0.0.0.0:${instance.port}`);
}
