// Prints the agent's events as they happen. Each line has a time, one of the four phases, the component and a sentence.

import { means } from '@reknit/base/codes';
import { classOf } from '@reknit/diagnosis';
import type { EngineEvent } from '@reknit/engine';
import type { PhaseKind } from '@reknit/model';
import { clockTime } from '@reknit/operations/common';
import { rowsOfAccount } from './causes.js';
import type { Paint } from './sanitize.js';
import { pad, wrap } from './table.js';
import type { Terminal } from './terminal.js';

export type Label = 'detect' | 'diagnose' | 'recover' | 'verify' | 'resolved' | 'escalated' | 'closed' | 'note';

const LABELS: Readonly<Record<PhaseKind, Label>> = {
  suspected: 'detect',
  detected: 'detect',
  diagnosed: 'diagnose',
  planned: 'recover',
  'awaiting-approval': 'recover',
  recovering: 'recover',
  verifying: 'verify',
  resolved: 'resolved',
  escalated: 'escalated',
  rejected: 'closed',
  expired: 'closed',
};

export function labelOf({ about }: EngineEvent): Label {
  switch (about.kind) {
    case 'phase':
      return LABELS[about.phase];
    case 'progress':
      return LABELS[about.incident.phase.kind];
    case 'decision':
      return 'note';
  }
}

const colourOf = (paint: Paint, label: Label): ((text: string) => string) => {
  switch (label) {
    case 'detect':
    case 'escalated':
      return paint.red;
    case 'diagnose':
      return paint.yellow;
    case 'recover':
      return paint.blue;
    case 'verify':
      return paint.cyan;
    case 'resolved':
      return paint.green;
    case 'closed':
    case 'note':
      return paint.dim;
  }
};

const TIME_WIDTH = 12;
const LABEL_WIDTH = 9;
const SUBJECT_WIDTH = 4;
/** With less room than this, the text would be a column of single words. */
const TEXT_WIDTH_MIN = 40;

export interface Told {
  readonly at: number;
  readonly label: string;
  readonly colour: (text: string) => string;
  readonly subject: string;
  readonly text: string;
}

export function tell(terminal: Terminal, { at, label, colour, subject, text }: Told): void {
  const { paint } = terminal;
  const head = `  ${paint.dim(clockTime(at))}  ${pad(colour(label), LABEL_WIDTH)}  ${pad(paint.bold(subject), SUBJECT_WIDTH)}  `;
  const indent = ' '.repeat(2 + TIME_WIDTH + 2 + LABEL_WIDTH + 2 + SUBJECT_WIDTH + 2);
  const [first = '', ...rest] = wrap(text, Math.max(TEXT_WIDTH_MIN, terminal.width - indent.length), '');
  terminal.line(head + first);
  for (const line of rest) terminal.line(indent + line);
}

export function printEvent(terminal: Terminal, event: EngineEvent): void {
  const subject = event.subject ?? '';
  const { about } = event;
  const isCause = about.kind === 'progress' && means(event, 'incident.root-cause');
  const label = isCause ? 'diagnose' : labelOf(event);
  const text = withoutPrefix(verdictOf(event) ?? withoutPrefix(event.text, `${subject}: `), SAID_BY_LABEL[label] ?? '');
  tell(terminal, { at: event.at, label, colour: colourOf(terminal.paint, label), subject, text });
  for (const [source, detail] of isCause && about.incident.rootCause
    ? rowsOfAccount({ rootCause: about.incident.rootCause }, 0)
    : [])
    tell(terminal, { at: event.at, label: '', colour: String, subject, text: `${source}: ${detail}` });
}

/** The text of a diagnosis lists all its evidence, which is left to `reknit incident --evidence`. */
function verdictOf({ about }: EngineEvent): string | undefined {
  const diagnosis = about.kind === 'decision' ? undefined : about.incident.diagnosis;
  if (diagnosis === undefined || about.kind !== 'phase' || about.phase !== 'diagnosed') return undefined;
  const title = classOf(diagnosis.verdict)?.title;
  return title === undefined ? undefined : `diagnosed ${diagnosis.verdict}: ${title}`;
}

/** The label column already shows these prefixes. */
const SAID_BY_LABEL: Partial<Readonly<Record<Label, string>>> = { diagnose: 'diagnosed ', resolved: 'resolved: ' };

const withoutPrefix = (text: string, prefix: string): string => (text.startsWith(prefix) ? text.slice(prefix.length) : text);

export const note = (terminal: Terminal, text: string): void =>
  tell(terminal, { at: Date.now(), label: 'note', colour: terminal.paint.dim, subject: '', text });
