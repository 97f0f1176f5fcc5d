// Asks, as a witness, whether a member answers at all. Every agent does that each second, so the connection is kept. The probe of a
// program's port needs a new one each time, because the acceptance is its answer.

import type { Instruments } from '@reknit/diagnosis';
import type { NodePlatform } from '@reknit/members';
import { askProbe } from '@reknit/programs';

export function createWitnessProbe(platform: Pick<NodePlatform, 'line'>): Instruments['ask'] {
  const lines = new Map<string, ReturnType<NodePlatform['line']>>();
  return async (probe, timeoutMs) => {
    if (probe.kind !== 'http' || !/^https?:/.test(probe.url) || !URL.canParse(probe.url)) return askProbe(probe, timeoutMs);
    const line = lines.getOrInsertComputed(probe.url, () => platform.line(probe.url));
    const answer = await line.get(timeoutMs);
    const { kind } = answer;
    // A certificate that has expired must not make the witnesses vote that a living member is down.
    const lives = kind === 'answered' || (kind === 'silent' && answer.tlsFailure !== undefined);
    return { outcome: lives ? 'good' : kind === 'refused' ? kind : 'silent', detail: kind };
  };
}
