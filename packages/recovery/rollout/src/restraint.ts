// Checks whether an operator has told the agent to leave an instance alone. A change is not begun then, and one that is
// under way waits.
import type { EngineStatus } from '@reknit/health';

export type Restraints = Pick<EngineStatus, 'killSwitch' | 'pauses' | 'modes'>;

/**
 * Returns a sentence with the cure, or undefined if nothing restrains any of these subjects.
 * @param host is named if the reader may be on another one
 */
export function restraintOn(
  { killSwitch, pauses, modes }: Restraints,
  subjects: readonly string[],
  host?: string,
): string | undefined {
  const [there, flag] = host === undefined ? ['', ''] : [` on host ${host}`, ` --host ${host}`];
  if (killSwitch !== undefined && killSwitch.state !== 'absent')
    return `the kill switch is ${killSwitch.state}${there}; remove it with  rm ${killSwitch.path}`;
  const pause = [...pauses, ...modes.filter(({ mode }) => typeof mode === 'object')].find(
    ({ subject }) => subject === undefined || subjects.includes(subject),
  );
  if (pause === undefined) return undefined;
  const { subject, by } = pause;
  return subject === undefined
    ? `healing is paused${there} by ${by}; end the pause with  reknit resume${flag}`
    : `healing of ${subject} is paused${there} by ${by}; end the pause with  reknit resume ${subject}${flag}`;
}
