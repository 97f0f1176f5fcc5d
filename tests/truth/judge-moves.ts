// Checks where the programs of a fleet run after an orderly stop, a drain and a rebalance. Pure.
import { describeStep, isOff, isTroubled } from './faults.js';
import type { Timeline, Violation } from './timeline.js';
import { componentsOf, type Host, instancesOf, isFleet, type MadeStep, PROGRAMS, type Sample } from './world.js';

/** Earlier faults and commands have had their effects after this time. It covers a lease and a start. */
const CALM_MS = 30_000;

export function judgeMoves(timeline: Timeline): Violation[] {
  if (!isFleet(timeline.history)) return [];
  return timeline.history.steps.flatMap((made) =>
    judgeMove(timeline, made).map((text): Violation => {
      const kind = made.step.kind === 'stop-host' ? 'harm' : 'false-outcome';
      return { kind, at: made.to, text: `${describeStep(made.step)}: ${text}` };
    }),
  );
}

const programsOn = ({ serving }: Sample, host: Host): string[] =>
  PROGRAMS.flatMap(instancesOf).filter((instance) => serving[instance] === host);

function judgeMove(timeline: Timeline, made: MadeStep): string[] {
  const { samples, hosts } = timeline.history;
  const { step, succeeded, unfinished = [] } = made;
  const [before, after] = [samples.findLast(({ to }) => to <= made.from), samples.find(({ from }) => from > made.to)];
  if (before === undefined || after === undefined || succeeded === false || unfinished.length > 0) return [];
  switch (step.kind) {
    case 'stop-host':
      return programsOn(before, step.host)
        .filter((instance) => !(instance in after.serving) && undisturbed(timeline, made, after).includes(instance))
        .map((instance) => `${instance} was left down beside healthy hosts`);
    case 'stop-fleet':
      return [...Object.keys(after.serving), ...after.members].map((name) => `${name} served afterwards`);
    case 'drain': {
      const end = timeline.history.steps.find((next) => next.step.kind === 'undrain' && next.from >= made.to);
      const lasting = samples.filter(({ from, to }) => from > made.to && (end === undefined || to < end.from));
      const stayed = new Set(lasting.flatMap((sample) => programsOn(sample, step.host)));
      const missing = undisturbed(timeline, made, after).filter((name) => name in before.serving && !(name in after.serving));
      return [
        ...[...stayed].map((name) => `${name} served there afterwards`),
        ...missing.map((name) => `${name} did not serve afterwards`),
      ];
    }
    case 'rebalance':
      return hosts
        .filter(
          (host) =>
            undisturbed(timeline, made, after).includes('web-1') &&
            !instancesOf('web').some((name) => after.serving[name] === host),
        )
        .map((host) => `no instance of web served on ${host} afterwards`);
    default:
      return [];
  }
}

/** The instances of the programs that nothing else has acted on, from some time before a step until a sample. */
function undisturbed(timeline: Timeline, made: MadeStep, { to }: Sample): string[] {
  const beside = timeline.stepsDuring({ from: made.from, to }).filter((step) => step !== made.step && step.kind !== 'nothing');
  const faults = [...timeline.faultsDuring({ from: made.from - CALM_MS, to: made.from - 1 }), timeline.faultsBefore(made)];
  return componentsOf(timeline.history)
    .filter((name) => PROGRAMS.includes(name) && beside.length === 0)
    .filter((name) => !faults.some((each) => isTroubled(each, name) || isOff(each, name)))
    .flatMap(instancesOf);
}
