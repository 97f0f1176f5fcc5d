// Checks whether an operator has told the agent to leave an instance alone. A change is not begun then, and one that is
// under way waits.
import type { EngineStatus } from '../engine/status.js';

/** Returns a sentence with the cure, or undefined if nothing restrains any of these subjects. */
export function restraintOn({ killSwitch, pauses, modes }: EngineStatus, subjects: readonly string[]): string | undefined {
  if (killSwitch !== undefined && killSwitch.state !== 'absent')
    return `the kill switch is ${killSwitch.state}; remove it with  rm ${killSwitch.path}`;
  const pause = [...pauses, ...modes.filter(({ mode }) => typeof mode === 'object')].find(
    ({ subject }) => subject === undefined || subjects.includes(subject),
  );
  if (pause === undefined) return undefined;
  const { subject, by } = pause;
  return subject === undefined
    ? `healing is paused by ${by}; end the pause with  reknit resume`
    : `healing of ${subject} is paused by ${by}; end the pause with  reknit resume ${subject}`;
}
