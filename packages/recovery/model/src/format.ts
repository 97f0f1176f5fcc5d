import { joined, say, type Wording } from '@reknit/base/codes';
import type { Incident } from './incident.js';

const spokenMs = (value: number): string => (value < 10_000 ? `${Math.round(value)} ms` : `${(value / 1000).toFixed(1)} s`);

/** Describes those of the four times that exist. A component, for example, has no redundancy to restore. */
export function describeMoments({ times }: Incident): string {
  const { mttd, mtta, mttm, mttr } = times;
  const moments = [
    ['detected', mttd],
    ['acted', mtta],
    ['clients served', mttm],
    ['redundancy back', mttr],
  ] as const;
  return moments.flatMap(([what, ms]) => (ms === undefined ? [] : [`${what} after ${spokenMs(ms)}`])).join(', ');
}

export const formatSeconds = (ms: number): string => `${Math.max(0, Math.round(ms / 100) / 10)} s`;

export const withLastWords = (text: Wording, lastWords: string | undefined): Wording =>
  lastWords === undefined ? text : joined([text, say('incident.last-log-line', { line: lastWords })]);

const UNITS = ['B', 'kB', 'MB', 'GB', 'TB'];

export function formatBytes(bytes: number): string {
  const power = Math.min(UNITS.length - 1, Math.floor(Math.log10(Math.max(1, bytes)) / 3));
  return `${Number((bytes / 1000 ** power).toFixed(1))} ${UNITS[power]}`;
}

const AGE_UNITS: readonly (readonly [name: string, ms: number])[] = [
  ['days', 86_400_000],
  ['h', 3_600_000],
  ['min', 60_000],
];

/** Uses the largest unit of which at least two have passed. */
export function describeAge(ms: number): string {
  const [name, unitMs] = AGE_UNITS.find(([, each]) => ms >= 2 * each) ?? ['s', 1000];
  return `${Math.max(0, Math.round(ms / unitMs))} ${name}`;
}
