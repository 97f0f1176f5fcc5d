// Describes what keeps the agent from acting: a pause, a mode or the kill switch.
import type { AgentStatus } from '@reknit/host/agent';
import { subjectOfRuns } from '@reknit/model';
import { clockTime, formatElapsed } from '@reknit/operations/common';
import type { Paint } from './sanitize.js';

/** @param jobs the names of the scheduled jobs @param where the flags that the command at the end of each line needs */
export const restraintLines = (
  paint: Paint,
  { pauses = [], modes = [] }: Partial<AgentStatus> = {},
  jobs: readonly string[] = [],
  where = '',
): readonly string[] => [
  ...pauses.map((each) => `  ${paint.yellow('paused')}  ${pauseSentence(each, Date.now(), jobs)}${where}`),
  ...modes.map((each) => `  ${paint.yellow('mode')}  ${modeSentence(each)}${where}`),
];

/** @param now the wall-clock time */
export function pauseSentence(
  { subject, until, by }: AgentStatus['pauses'][number],
  now: number,
  jobs: readonly string[] = [],
): string {
  const job = jobs.find((name) => subjectOfRuns(name) === subject);
  const ofAll = jobs.length === 0 ? 'healing' : 'healing and scheduled runs';
  const what = subject === undefined ? ofAll : job === undefined ? `healing of ${subject}` : `the runs of ${job}`;
  return `${what}, by ${by}, for another ${formatElapsed(Math.max(0, until - now))} (until ${clockTime(until).slice(0, 8)}); sooner with  reknit resume${subject === undefined ? '' : ` ${job ?? subject}`}`;
}

export function modeSentence({ subject, mode, by }: AgentStatus['modes'][number]): string {
  const word = typeof mode === 'object' ? `maintenance until ${clockTime(mode.until).slice(0, 8)}` : mode;
  return `${word}: ${subject ?? 'everything'}, set by ${by}; undo with  reknit mode declared${subject === undefined ? '' : ` ${subject}`}`;
}

/** Returns undefined if the kill switch is off. */
export function killSwitchSentence(killSwitch: AgentStatus['killSwitch']): string | undefined {
  if (killSwitch === undefined || killSwitch.state === 'absent') return undefined;
  const { path, state } = killSwitch;
  return state === 'present'
    ? `active: the agent only observes; release it with  rm ${path}`
    : `${path} cannot be read: the agent does nothing that needs the store`;
}
