// Selects the signals that count now. Old signals do not count, and neither do those about an earlier process of the
// subject: the log line that led to one restart must not lead to the next.
import type { Facts, LogSignal, MetricSignal, ProbeSignal, Signal, StoreAlarm, StoreSignal } from '@reknit/model';

/** Slow probes come once in half a minute; two rounds may be missed. */
const FRESH_MS = 60_000;

type Kind = Signal['kind'];

export function current<K extends Kind>(facts: Facts, kind: K): readonly Extract<Signal, { readonly kind: K }>[] {
  const from = Math.max(facts.at - FRESH_MS, facts.servesSince ?? Number.NEGATIVE_INFINITY);
  return facts.signals.filter(
    (signal): signal is Extract<Signal, { readonly kind: K }> => signal.kind === kind && signal.at >= from,
  );
}

export const failingProbes = (facts: Facts): readonly ProbeSignal[] => current(facts, 'probe').filter(({ failing }) => failing);
export const breached = (facts: Facts): readonly MetricSignal[] => current(facts, 'metric').filter((signal) => signal.breached);
export const alarmingLogs = (facts: Facts): readonly LogSignal[] => current(facts, 'log').filter(({ alarming }) => alarming);

/** A store alarm counts for as long as its detector repeats it, or as the last report of a member that has exited. */
export const storeAlarm = (facts: Facts, ...alarms: readonly StoreAlarm[]): StoreSignal | undefined =>
  current(facts, 'store').find(({ alarm }) => alarms.includes(alarm));

/** Returns the alarm of a member that has exited on a full disk. The alarm of a whole group may concern only its quota. */
export const exitOnFullDisk = (facts: Facts): StoreSignal | undefined =>
  facts.processState === 'gone'
    ? current(facts, 'store').find(({ alarm, refusesWrites, shards }) => alarm === 'nospace' && !refusesWrites && !shards)
    : undefined;

/**
 * Searches its last words and its log for the pattern. The last line of a living process is ignored, as it is merely the
 * newest.
 */
export function saying(facts: Facts, pattern: RegExp): string | undefined {
  const ended = facts.processState === 'gone' ? [facts.exitMark?.reason, facts.lastWords] : [];
  const said = [...ended, ...alarmingLogs(facts).map(({ line }) => line)];
  return said.find((words) => words !== undefined && pattern.test(words));
}
