// This file compares Reknit's protocols with each other, and checks the allowed difference. They take turns within one run, so
// that the machine is the same for all.
import { median } from './statistics.js';
import { fixed, whole } from './table.js';

/** A choice of protocol must not be a choice of speed. */
const RATE_SHARE_MAX = 0.15;
const OUTAGE_APART_MAX_MS = 20;

/** The figures of one protocol in one case, by round or by kill. */
export interface Measured {
  readonly system: string;
  readonly values: ReadonlyMap<number, number>;
}

const isReknit = ({ system, values }: Measured): boolean => /^reknit(-paxos|-zab)?$/.test(system) && values.size > 0;

/** 'reknit-zab' → 'zab'; plain 'reknit' runs Raft. */
const protocolOf = (system: string): string => (system === 'reknit' ? 'raft' : system.slice('reknit-'.length));

/**
 * Compares the medians of each rate's share of its round's mean, so that a slow round does not count. Returns undefined if no
 * round measured two protocols.
 */
export function compareRates(name: string, all: readonly Measured[]): string | undefined {
  const own = all.filter(isReknit);
  const rounds = [...(own[0]?.values.keys() ?? [])].filter((round) => own.every(({ values }) => values.has(round)));
  if (own.length < 2 || rounds.length === 0) return undefined;
  const shares = own.map(({ values }) => median(rounds.map((round) => values.get(round)! / meanOf(own, round))));
  const [slowest, fastest] = [Math.min(...shares), Math.max(...shares)];
  const holds = slowest >= fastest * (1 - RATE_SHARE_MAX);
  const each = own.map(({ system, values }) => `${protocolOf(system)} ${whole(median([...values.values()]))}/s`).join(', ');
  return `- ${name}: ${each}; round by round the slowest is ${fixed((1 - slowest / fastest) * 100, 1)} % below the fastest (${verdict(holds)}: at most ${RATE_SHARE_MAX * 100} %)`;
}

/** Returns undefined if fewer than two protocols were measured. */
export function compareOutages(name: string, all: readonly Measured[]): string | undefined {
  const outages = all.filter(isReknit).map(({ system, values }) => ({ system, value: median([...values.values()]) }));
  if (outages.length < 2) return undefined;
  const values = outages.map(({ value }) => value);
  const apart = Math.max(...values) - Math.min(...values);
  const each = outages.map(({ system, value }) => `${protocolOf(system)} ${fixed(value, 1)} ms`).join(', ');
  return `- ${name}: medians ${each}; ${fixed(apart, 1)} ms apart (${verdict(apart <= OUTAGE_APART_MAX_MS)}: at most ${OUTAGE_APART_MAX_MS} ms)`;
}

/** Returns a part of the report, if there is anything to compare. */
export function protocolsPart(lines: readonly (string | undefined)[]): readonly string[] {
  const compared = lines.filter((line) => line !== undefined);
  return compared.length === 0 ? [] : [`The protocols beside each other:\n\n${compared.join('\n')}`];
}

const meanOf = (all: readonly Measured[], round: number): number =>
  all.reduce((sum, { values }) => sum + values.get(round)!, 0) / all.length;

const verdict = (holds: boolean): string => (holds ? 'holds' : 'MISSED');
