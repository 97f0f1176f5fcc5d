// Turns a component of any kind into the fields of a process, so that the reader of reknit.yaml needs only one schema.
import { type Millis, messageOf, ownValue } from '@reknit/base';
import { isReplicatedKind, type ReplicatedKind } from '@reknit/databases';
import type { DetectSpec, ProbeSpec, ProbeTiming } from '@reknit/diagnosis';
import type { ProcessComponent } from '@reknit/kinds';
import { KINDS } from './built-in.js';
import { describeModule, resolveModule } from './module-process.js';
import { type DescribeRequest, type Description, describeKind, type Refusal } from './run-kind.js';

export interface Expansion extends Pick<Description, 'ok' | 'ownFields' | 'defaults' | 'actions'> {
  readonly replication?: ReplicatedKind<unknown>['replication'];
  /** Adds the kind's settings, probe and verification to the component that was read from `defaults` and the other fields. */
  complete(component: ProcessComponent): ProcessComponent;
}

const PROBE_TIMING: ProbeTiming = { everyMs: 1000, timeoutMs: 5000, failures: 3 };
const VERIFY_TIMEOUT_MS: Millis = 10_000;

const refuse = (message: string): Refusal => ({ ok: false, problems: [{ path: ['driver'], message }] });

export function expandKind({ driver, ...request }: DescribeRequest & { readonly driver: string }): Expansion | Refusal {
  const builtIn = ownValue(KINDS, driver);
  if (isReplicatedKind(builtIn)) return withReplication(expansionOf(driver, describeKind(builtIn, request)), builtIn.replication);
  if (builtIn !== undefined) return expansionOf(driver, describeKind(builtIn, request));
  const path = resolveModule(driver, request.directory);
  if (path === undefined && /^\.{0,2}\//.test(driver))
    return refuse(`is "${driver}", but there is no such file: expected a path relative to ${request.directory}`);
  if (path === undefined)
    return refuse(
      `is "${driver}": expected ${Object.keys(KINDS).join(', ')}, an installed package, or a path such as ./driver.mjs`,
    );
  try {
    return expansionOf(path, describeModule(path, request));
  } catch (error) {
    return refuse(`is "${driver}", which cannot be used: ${messageOf(error)}`);
  }
}

const withReplication = (
  expansion: Expansion | Refusal,
  replication: NonNullable<Expansion['replication']>,
): Expansion | Refusal =>
  expansion.ok ? { ...expansion, replication, defaults: { ...expansion.defaults, replication: {} } } : expansion;

function expansionOf(driver: string, description: Description | Refusal): Expansion | Refusal {
  if (!description.ok) return description;
  const { ownFields, defaults, settings, probeTiming, verifies, actions } = description;
  const probeOf = (call: string): ProbeSpec => ({ kind: 'driver', name: `driver ${call}`, call });
  const detect: DetectSpec[] = probeTiming ? [{ kind: 'probe', probe: probeOf('probe'), ...PROBE_TIMING, ...probeTiming }] : [];
  const probes = verifies ? [{ probe: probeOf('verify'), timeoutMs: VERIFY_TIMEOUT_MS }] : [];
  const complete = (component: ProcessComponent): ProcessComponent => ({
    ...component,
    driver,
    ...(ownFields.length + actions.length === 0
      ? {}
      : { kind: { settings: { ...settings, ...(component.backup && { backup: component.backup }) }, actions } }),
    detect: [...detect, ...component.detect],
    verify: { ...component.verify, probes: [...probes, ...component.verify.probes] },
  });
  return { ok: true, ownFields, defaults, actions, complete };
}
