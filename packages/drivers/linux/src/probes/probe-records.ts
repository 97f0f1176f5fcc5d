// Remembers how each probe has answered, whoever asked it, so that an examination needs no request of its own.
import type { Instruments, ProbeRecord, ProbeSpec } from '@reknit/diagnosis';

/** Only probes of past declarations reach this, and the oldest then gives way. */
const RECORDS_MAX = 4096;

export function recordingProbes(ask: Instruments['ask']): Pick<Instruments, 'ask' | 'recordOf'> {
  const keys = new WeakMap<ProbeSpec, string>();
  const records = new Map<string, { -readonly [Key in keyof ProbeRecord]: ProbeRecord[Key] }>();
  const keyOf = (probe: ProbeSpec): string => keys.get(probe) ?? keys.set(probe, JSON.stringify(probe)).get(probe)!;
  return {
    recordOf: (probe) => records.get(keyOf(probe)),
    async ask(probe, timeoutMs) {
      const [key, askedAt] = [keyOf(probe), performance.now()];
      const before = records.get(key);
      if (before !== undefined) before.pendingSince ??= askedAt;
      const answer = await ask(probe, timeoutMs);
      const last = records.get(key);
      const from = last?.answer.outcome === 'good' ? (last.good?.from ?? askedAt) : askedAt;
      const good = answer.outcome === 'good' ? { from, to: askedAt } : last?.good;
      records.set(key, { answer, askedAt, tookMs: performance.now() - askedAt, good, pendingSince: undefined });
      if (records.size > RECORDS_MAX) records.delete(records.keys().next().value!);
      return answer;
    },
  };
}
