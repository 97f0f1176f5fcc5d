// The demo's short account of an incident: one line for each of its four steps. `--verbose` prints the agent's own events instead.

import type { EngineEvent } from '@reknit/engine';
import type { Check, Incident } from '@reknit/model';
import { printEvent, tell } from '../output/events.js';
import type { Terminal } from '../output/terminal.js';

/** The other checks say nothing to somebody who sees a repair for the first time. */
const PASSED: Readonly<Partial<Record<Check, string>>> = {
  probe: 'answers',
  canary: 'takes a write',
  hash: 'has the same data as the others',
  own: 'serves a client',
  soak: 'stays healthy',
};

export function printStep(terminal: Terminal, event: EngineEvent): void {
  const { about, at } = event;
  if (about.kind !== 'phase') return;
  const { incident, phase } = about;
  if (phase === 'suspected' || phase === 'planned' || phase === 'verifying') return;
  // A suspicion that came to nothing was not shown.
  if (phase === 'expired' && incident.moments.detected === undefined) return;
  if (phase !== 'resolved') return printEvent(terminal, { ...event, text: event.text.replace('detected: ', '') });
  tell(terminal, {
    at,
    label: 'verify',
    colour: terminal.paint.green,
    subject: incident.subject,
    text: verificationOf(incident),
  });
}

function verificationOf({ readings, attempt }: Incident): string {
  const passed = readings.filter((each) => each.ok && each.attempt === attempt).flatMap(({ check }) => PASSED[check] ?? []);
  return passed.length === 0 ? 'resolved' : `resolved: it ${new Intl.ListFormat('en').format(new Set(passed))}`;
}
