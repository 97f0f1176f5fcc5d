// Scores the pages of one monitor for one fault.
import type { Notice } from '../report/results.js';
import type { Fault } from './faults.js';
import type { Page } from './server.js';

export interface Injection {
  readonly beganAt: number;
  /** The harm begins here, and so does the time until a page. */
  readonly endedAt: number;
}

export function namesCause({ cause }: Pick<Fault, 'cause'>, text: string): boolean {
  return cause.every((words) => new RegExp(words, 'i').test(text));
}

export function scorePages(fault: Pick<Fault, 'cause' | 'isForeseeable'>, pages: readonly Page[], injection: Injection): Notice {
  const problems = pages.filter(({ isEnd }) => !isEnd);
  const counted = problems.filter(({ at, text }) => at >= injection.beganAt || (fault.isForeseeable && namesCause(fault, text)));
  const secondsOf = ({ at }: Page): number => Math.round((at - injection.endedAt) / 1000);
  return {
    ...(counted[0] && { seconds: Math.max(0, secondsOf(counted[0])) }),
    isCauseRight: counted.some(({ text }) => namesCause(fault, text)),
    pages: counted.length,
    falsePages: problems.length - counted.length,
    texts: pages.map((page) => `${secondsOf(page)} s: ${page.text}`),
  };
}

/** Comments and empty lines do not count. */
export const countLines = (configuration: string): number =>
  configuration.split('\n').filter((line) => /^\s*[^\s#]/.test(line)).length;
