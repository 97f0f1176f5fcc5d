// Times and numbers in the page's language. "Now" is the agent's time, because the viewer's clock may be wrong.
import { language, t } from './translate.js';

let agentAheadMs = 0;

export function setAgentTime(now: number): void {
  agentAheadMs = now - Date.now();
}

export const agentTime = (): number => Date.now() + agentAheadMs;

export const count = (value: number): string => value.toLocaleString(language());

/** Three significant digits. */
export const rounded = (value: number): string => count(Number(value.toPrecision(3)));

export function duration(ms: number): string {
  if (ms < 1000) return t('{n} ms', { n: ms < 10 ? Number(Math.max(0, ms).toFixed(1)) : Math.round(ms) });
  if (ms < 60_000) return t('{n} s', { n: Number((ms / 1000).toFixed(ms < 10_000 ? 1 : 0)) });
  if (ms < 3_600_000) return t('{n} min', { n: Math.round(ms / 60_000) });
  return ms < 172_800_000 ? t('{n} h', { n: Math.round(ms / 3_600_000) }) : t('{n} days', { n: Math.round(ms / 86_400_000) });
}

export function ago(at: number): string {
  const seconds = Math.floor((agentTime() - at) / 1000);
  return seconds < 1 ? t('just now') : t('{time} ago', { time: duration(seconds * 1000) });
}

export function size(bytes: number): string {
  const power = Math.min(4, Math.floor(Math.log10(Math.max(1, bytes)) / 3));
  return `${rounded(bytes / 1000 ** power)} ${['B', 'kB', 'MB', 'GB', 'TB'][power]}`;
}

export const clock = (at: number): string => new Date(at).toTimeString().slice(0, 8);

export const dateAndClock = (at: number): string =>
  `${new Date(at).toLocaleDateString(language(), { dateStyle: 'medium' })} ${clock(at)}`;

/** A reason may hold a command, which the page shows in a place of its own. */
export const withoutCommand = (reason: string): string => reason.replace(/, reknit approve \S+ --plan \w+/g, '');

/** The agent's phrases begin in lower case. Those that begin with a name must stay so. */
export const capitalised = (phrase: string): string =>
  phrase.replace(/^(its?|at|the|no|all|mode|there) /, (word) => word[0]!.toUpperCase() + word.slice(1));
