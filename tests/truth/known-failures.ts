// What the checker finds in fleets and Reknit does not get right yet. A soak counts these apart, and a test checks that each example
// still fails, so an entry must go with its cause.
import type { Round } from './rounds.js';
import type { Violation } from './timeline.js';
import { type Deployment, fleetOn, type History, isCommand, isFleet, type Step } from './world.js';

interface KnownFailure {
  readonly cause: string;
  /** Seeds of the virtual world that show it. */
  readonly seeds: readonly number[];
  /** It is absent if no single round is known to show it. */
  readonly example?: { readonly deployment: Deployment; readonly round: Round };
  /** @param steps those of the violation's round that began before it */
  readonly matches: (violation: Violation, steps: readonly Step[]) => boolean;
}

const FLEET = fleetOn('external');
const rollsOut = (step: Step): boolean => isCommand(step) && (step.kind === 'restart' || 'version' in step || 'how' in step);

export const KNOWN_FAILURES: readonly KnownFailure[] = [
  {
    cause: 'a rollout does not wait for a migration on another host',
    seeds: [5, 13, 22, 42],
    example: {
      deployment: { ...FLEET, workload: 'jobs' },
      round: { state: 'sound', operation: 'failed-migration', fault: 'none', component: 'web' },
    },
    matches: ({ text }) => text.endsWith('before its migration had finished'),
  },
  {
    cause: 'a rollout does not count the instances of other hosts, and stops the last one that serves',
    seeds: [83],
    example: { deployment: FLEET, round: { state: 'one-left', operation: 'restart', fault: 'none', component: 'web' } },
    matches: ({ kind, text }, steps) => kind === 'harm' && text.startsWith('web-') && steps.some(rollsOut),
  },
  {
    cause: 'after a cut and a scale to 0, instances return with another version than the applied one',
    seeds: [22],
    matches: ({ text }) => /^(scale-back|restart) web: .* served another version/.test(text),
  },
];

export function knownFailureOf(history: History, violation: Violation): KnownFailure | undefined {
  const before = history.steps.filter(({ from }) => from <= violation.at);
  const steps = before.filter(({ round }) => round === before.at(-1)!.round).map(({ step }) => step);
  return isFleet(history) ? KNOWN_FAILURES.find(({ matches }) => matches(violation, steps)) : undefined;
}
