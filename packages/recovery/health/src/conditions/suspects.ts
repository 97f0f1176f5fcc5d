// Finds what speaks against a component whose own condition is ok. `status` and `why` both show it. Pure.
import { codeAndValues, hasPart, means, say } from '@reknit/base/codes';
import type { RootCause } from '@reknit/model';
import { calleesOf } from './changes.js';
import { type HealthCondition, problemsAmong } from './condition.js';

export interface Blame {
  readonly callee: HealthCondition;
  readonly caller: HealthCondition;
}

const isSound = ({ kind, state }: HealthCondition): boolean => kind === 'component' && state === 'ok';

const isUnprobed = ({ code }: HealthCondition): boolean => code === 'component.unprobed' || code === 'component.serving';
/** Without a probe, nothing contradicts the chain, which names such a link already. */
const passesOn = (name: string, { chain = [] }: RootCause): boolean =>
  chain.slice(1, -1).some(({ component }) => component === name);

/** Finds the failures that are put down to one of these components, although it passes its probes. */
export function blamesOn(
  named: readonly HealthCondition[],
  all: readonly HealthCondition[],
  instancesOf: (component: HealthCondition) => readonly string[] = () => [],
): readonly Blame[] {
  const callers = problemsAmong(all);
  return named.filter(isSound).flatMap((callee) =>
    callers
      .filter(({ rootCause }) => rootCause !== undefined && isBlamed(callee.name, instancesOf(callee), rootCause))
      .filter(({ rootCause }) => !isUnprobed(callee) || !passesOn(callee.name, rootCause!))
      .map((caller) => ({ callee, caller })),
  );
}

/** A cause may also name the instance that holds the connections or the lock of a service. */
function isBlamed(name: string, instances: readonly string[], cause: RootCause): boolean {
  const { blamed, chain = [] } = cause;
  if (blamed?.kind === 'component' && blamed.name === name) return true;
  if (chain.slice(1).some(({ component }) => component === name)) return true;
  const summary = { text: cause.summary, ...codeAndValues(cause) };
  return means(summary, 'evidence.consumer', 'evidence.lock-owner') && instances.some((text) => hasPart(summary, { text }));
}

export const describeBlame = ({ callee, caller }: Blame): string =>
  `${callee.name}: ${say('component.fails-callers', { callers: caller.name }).text} (${caller.rootCause?.confidence})`;

/** Returns what a component calls, directly or not, and that fails its clients or keeps logging errors. Its probe may miss that. */
export function troubledCallees(caller: HealthCondition, all: readonly HealthCondition[]): readonly HealthCondition[] {
  const names = isSound(caller) ? calleesOf(caller.name, all) : [];
  return all.filter(
    ({ kind, name, code, outage, refusesWrites, failsClients }) =>
      kind === 'component' &&
      names.includes(name) &&
      (outage ?? refusesWrites ?? failsClients ?? code === 'component.logs-errors'),
  );
}
