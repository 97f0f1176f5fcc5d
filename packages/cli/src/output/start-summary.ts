// The outcome of a start: one line for each component, and for a failure its cause and the next command.
import type { Part } from '@reknit/host/agent';
import { componentOf, describeRootCause, type RootCause } from '@reknit/model';
import { pad } from './table.js';
import type { Paint } from './terminal.js';

export interface StartSummary {
  readonly parts: readonly Part[];
  /** They share one line, which a private store gets only if it has failed. */
  readonly members: readonly string[];
  readonly isStorePrivate: boolean;
  /** Returns where a subject serves. */
  readonly addressOf: (subject: string) => string | undefined;
}

const STORE = 'store';
const ADDRESSES_MAX = 3;

export function summaryLines(paint: Paint, { parts, members, isStorePrivate, addressOf }: StartSummary): readonly string[] {
  const nameOf = ({ subject }: Part): string => (members.includes(subject) ? STORE : componentOf(subject));
  const shown = parts.filter((part) => !isStorePrivate || !members.includes(part.subject) || part.state === 'failed');
  const names = [...new Set(shown.map(nameOf))];
  const width = Math.max(0, ...names.map(({ length }) => length));
  return names.flatMap((name) => {
    const own = shown.filter((part) => nameOf(part) === name);
    const worst = own.toSorted((left, right) => rankOf(right) - rankOf(left))[0]!;
    const alike = own.filter(({ standing }) => standing === worst.standing);
    const count =
      own.length === 1 ? '' : alike.length === own.length ? ` × ${own.length}` : ` (${alike.length} of ${own.length})`;
    const head = `  ${markOf(paint, worst)} ${pad(paint.bold(name), width)}  ${wordOf(worst)}${count}`;
    if (worst.state === 'failed') {
      const [cause, ...rest] = failureLines(paint, worst);
      return [`${head}: ${cause}`, ...rest.map((line) => `${' '.repeat(width + 6)}${line}`)];
    }
    if (worst.standing !== 'running') return worst.reason === undefined ? head : `${head}: ${worst.reason}`;
    const addresses = alike.flatMap(({ subject }) => addressOf(subject) ?? []);
    const more = addresses.length > ADDRESSES_MAX ? ', …' : '';
    return addresses.length === 0 ? head : `${head} on ${addresses.slice(0, ADDRESSES_MAX).join(', ')}${more}`;
  });
}

/** The instance with the highest rank speaks for its component. */
const rankOf = ({ state, standing }: Part): number =>
  state === 'failed' ? 3 : standing === 'elsewhere' || standing === 'removed' ? 0 : standing === 'running' ? 1 : 2;

/** A failed start may be tried again at this very moment. */
const wordOf = ({ state, standing }: Part): string =>
  state === 'failed' && standing !== 'degraded' && standing !== 'running' ? 'down' : standing;

function markOf(paint: Paint, { state, standing }: Part): string {
  if (state === 'failed') return paint.red('✗');
  return standing === 'running' || standing === 'finished' ? paint.green('✔') : paint.dim('–');
}

interface Failure {
  readonly reason?: string | undefined;
  readonly next?: string | undefined;
  readonly rootCause?: RootCause | undefined;
}

/** The cause, then what the program has logged unless the cause quotes it, and then what to do. */
export function failureLines(paint: Paint, { reason = '', next, rootCause }: Failure): readonly [string, ...string[]] {
  if (rootCause === undefined) return [reason, `${paint.dim('next:')}  ${next}`];
  const cause = describeRootCause(rootCause);
  const logged = rootCause.evidence.find(({ source }) => source === 'log')?.text;
  const detail = logged === undefined ? reason : cause.includes(logged) ? '' : logged;
  return [
    cause,
    ...(detail === '' ? [] : [detail]),
    `${paint.dim('to fix:')} ${rootCause.nextStep}; ${paint.dim('next:')}  ${next}`,
  ];
}
