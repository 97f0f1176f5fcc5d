// Runs the probes of a component's `verify:` list one after the other. All of them must pass.
import type { Millis } from '@reknit/base';
import { say } from '@reknit/base/codes';
import type { Instruments, VerifySpec } from '@reknit/diagnosis';
import type { Answer } from '@reknit/model';

export async function verifyDeclared(
  { probes }: VerifySpec,
  instruments: Pick<Instruments, 'ask'>,
  withinMs: Millis,
): Promise<Answer> {
  for (const { probe, timeoutMs } of probes) {
    const { outcome, detail, skipped } = await instruments.ask(probe, Math.min(timeoutMs, withinMs));
    if (outcome !== 'good' || skipped !== undefined) return { kind: 'wait', detail: `${probe.name}: ${detail}` };
  }
  const names = probes.map(({ probe }) => probe.name).join(', ');
  const { text, ...coded } = say('check.declared', { probes: names });
  return { kind: 'good', detail: text, ...coded };
}
