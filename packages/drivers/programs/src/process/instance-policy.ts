// What the engine is told about one instance.

import { ownValue } from '@reknit/base';
import { isReplicatedKind } from '@reknit/databases';
import type { ProcessComponent } from '@reknit/kinds';
import { ADDRESS_VARIABLE } from '@reknit/kinds';
import { heartbeatProbe, toleratedSilence } from '@reknit/linux';
import type { Check, Hook, Policy } from '@reknit/model';
import { isFront } from '@reknit/proxy';
import type { Runtime } from '@reknit/runtime';
import { KINDS } from '../kinds/built-in.js';
import type { ManagedInstance } from './managed-instance.js';

/** The engine asks at nearly every step, so each policy is kept with what it was made from. */
const policies: WeakMap<ManagedInstance, { readonly sources: readonly unknown[]; readonly policy: Policy }> = new WeakMap();

export function policyOf(managed: ManagedInstance, hooks: readonly Hook[]): Policy {
  const component = managed.isSurplus ? managed.component : managed.changes.component;
  const sources = [component, managed.place, managed.instance, hooks.join()];
  const known = policies.get(managed);
  if (known?.sources.every((source, at) => source === sources[at])) return known.policy;
  const policy = buildPolicy(component, managed, hooks);
  policies.set(managed, { sources, policy });
  return policy;
}

function buildPolicy(component: ProcessComponent, { place, instance }: ManagedInstance, hooks: readonly Hook[]): Policy {
  const { policy: newest, replication } = component;
  const { hosts = [], ...declared } = newest;
  // Its clients and its proxy know only its present port.
  const own = { silenceMs: toleratedSilence(instance.detect), notByDefault: ['relocate'] } as const;
  const front = isFront(component) && ({ isFront: true } as const);
  const policy = { ...declared, ...own, ...front, ...(hooks.length === 0 ? {} : { hooks }), ...(replication && { replication }) };
  // The instances are spread over the component's hosts in turn.
  const first = (place.instance - 1) % Math.max(1, hosts.length);
  return hosts.length === 0 ? policy : { ...policy, hosts: [...hosts.slice(first), ...hosts.slice(0, first)] };
}

/** It shares the queue of the engine's work on that instance, so that an exit is handled before what follows from it. */
export function inTurn({ pacer }: Runtime, managed: ManagedInstance | undefined, work: () => void): void {
  if (pacer === undefined || managed === undefined || managed.component.replication !== undefined) work();
  else pacer.run(managed.component.policy.group, work);
}

const checks: WeakMap<ManagedInstance['instance'], ReadonlySet<Check>> = new WeakMap();

/** The engine asks in every round. */
export function checksOf(instance: ManagedInstance['instance']): ReadonlySet<Check> {
  if (!checks.has(instance)) {
    const probe: readonly Check[] = heartbeatProbe(instance.detect) === undefined ? [] : ['probe'];
    const own: readonly Check[] = instance.verify.probes.length === 0 ? [] : ['own'];
    checks.set(instance, new Set(['identity', ...probe, ...own, 'metrics', 'soak']));
  }
  return checks.get(instance)!;
}

export function endpointOf({ component, instance: { subject, port, env } }: ManagedInstance): string {
  const kind = ownValue(KINDS, component.driver);
  const peer = component.replication?.peers.find((each) => each.subject === subject);
  const address = peer?.address ?? (isFront(component) ? env[ADDRESS_VARIABLE] : undefined) ?? '127.0.0.1';
  const scheme = isReplicatedKind(kind) && peer !== undefined ? kind.replication.scheme : 'http';
  return port === undefined ? `process:${subject}` : `${scheme}://${address.includes(':') ? `[${address}]` : address}:${port}`;
}
