// Whom an instance calls: what was seen, and what its settings or its owner declare. Nothing here does I/O.
import { addressesIn, hostNameIn, type LoggedError, onMachine, socketsIn, type TrafficFacts } from '@reknit/diagnosis/causes';
import type { Traffic } from '@reknit/model';
import { addressesInEnv } from '@reknit/owners';
import { componentBehind } from '@reknit/proxy';
import { machineId, reachedAt } from '../addresses.js';
import { addressesInValues, declaredAddresses } from '../declared.js';
import type { Habits } from '../habits.js';
import type { SubjectView } from '../subject-view.js';
import { componentOf, type Service, type ServiceMap } from './service-map.js';

/** It stands for an address that no instance of the fleet can have, such as one on the loopback of a container. */
const NOWHERE = 'nowhere';

/**
 * Returns the addresses in its settings and its environment. The services of a project often share one env file, which says nothing
 * about any one of them. A database calls only what it is seen to call.
 */
export function namedBy({ managed, owned }: SubjectView, habits: Habits, map: ServiceMap): readonly string[] {
  const variables = Object.entries(managed.instance.env);
  const named = [...habits.configured, ...declaredAddresses(managed, variables)];
  if (owned === undefined) return named;
  if (habits.kind === 'database') return [];
  const shared = variables.filter((each) => map.isShared(each));
  const ofAll = [...addressesInValues(shared.map(([, value]) => value)), ...addressesInEnv(Object.fromEntries(shared))];
  return [...named, ...addressesInEnv(managed.instance.env)].filter((each) => !ofAll.includes(each));
}

/** Returns the services of this host that it was seen to call, the containers that it names, and what its owner says it requires. */
export function calleesOf(view: SubjectView, habits: Habits, map: ServiceMap): readonly Service[] {
  const seen = habits.callees.size === 0 ? [] : map.services.filter((each) => habits.callees.has(componentOf(each)));
  const named = namedBy(view, habits, map).flatMap((each) => map.find(each, view).container ?? []);
  const all = new Set([...seen, ...named, ...map.requiredBy(view)]);
  return [...all].filter((each) => componentOf(each) !== view.managed.component.name);
}

export function trafficOf(view: SubjectView, habits: Habits, map: ServiceMap): Traffic {
  // The address of a container may belong to another one by now, so such a call counts only as it was resolved at the time.
  const calls = [...habits.peers, ...namedBy(view, habits, map)]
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

/** Says where its known addresses lead, and the addresses and names in its errors. */
export function destinationsOf(
  { view, habits }: { readonly view: SubjectView; readonly habits: Habits },
  errors: readonly LoggedError[],
  map: ServiceMap,
): Required<Pick<TrafficFacts, 'resolved' | 'subjects' | 'seen'>> {
  const mentioned = errors.flatMap((error) => [...addressesIn(error), ...socketsIn(error), hostNameIn(error) ?? []].flat());
  const [resolved, subjects, seen] = [new Map<string, string>(), new Map<string, string>(), new Set<string>()];
  for (const called of new Set([...habits.peers, ...habits.configured, ...mentioned])) {
    const [{ address = NOWHERE }, service] = [map.find(called, view), map.serviceAt(called, view)];
    if (address !== onMachine(called, machineId())) resolved.set(called, address);
    if (service?.view.owned === undefined) continue;
    subjects.set(called, service.view.managed.instance.subject);
    if (habits.callees.has(componentOf(service))) seen.add(called);
  }
  return { resolved: Object.fromEntries(resolved), subjects: Object.fromEntries(subjects), seen: [...seen] };
}

/** One that has never been well is known by its declared port. A job exposes the ports of its image too, so only published ones count. */
function declaredListeners({ managed: { instance }, owned }: SubjectView): readonly string[] {
  const { network } = owned ?? {};
  if (network !== undefined) return [...network.publishedPorts.values()].flatMap((port) => network.reachedAt(`0.0.0.0:${port}`));
  return instance.port === undefined ? [] : reachedAt(`0.0.0.0:${instance.port}`);
}
