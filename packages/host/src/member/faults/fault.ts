// The faults that a member can inject into itself for drills, under their names on the wire. One table defines the parameters of
// each fault, with their bounds and their order.
import type { Millis } from '@reknit/base';

export type Fault =
  /** Keeps the event loop busy for `ms`, after the answer is sent. */
  | { readonly kind: 'block-loop'; readonly ms: Millis }
  /** Makes the next `times` starts exit at once with `code`. */
  | { readonly kind: 'exit-at-start'; readonly times: number; readonly code: number }
  /** Holds back what is sent to `peers` for `ms`. They are `host:port`, joined by commas; empty means all. */
  | { readonly kind: 'cut-links'; readonly peers: string; readonly ms: Millis }
  /** Delays what is sent to `peers` by `delayMs`, for `ms`. */
  | { readonly kind: 'delay-links'; readonly peers: string; readonly delayMs: Millis; readonly ms: Millis }
  /** Delays each write of the log by `delayMs`, for `ms`. */
  | { readonly kind: 'slow-disk'; readonly delayMs: Millis; readonly ms: Millis }
  /** Makes the disk appear full for `ms`. */
  | { readonly kind: 'full-disk'; readonly ms: Millis }
  /** Fails the next sync of the log. */
  | { readonly kind: 'failed-sync' }
  /** Kills the member in the middle of its next write to the log. */
  | { readonly kind: 'torn-write' }
  /** Shifts the wall clock by `offsetMs`, for `ms`. */
  | { readonly kind: 'clock-offset'; readonly offsetMs: Millis; readonly ms: Millis };

type FaultKind = Fault['kind'];

/** This is longer than any time-out that a drill needs to exceed. */
const MS_MAX = 120_000;
const DELAY_MS_MAX = 10_000;
const OFFSET_MS_MAX = 86_400_000;
const TIMES_MAX = 1000;
const CODE_MAX = 255;
const PEERS_LENGTH_MAX = 1000;

type ParameterParser = (text: string | null) => number | string | undefined;

const integer =
  (min: number, max: number): ParameterParser =>
  (text) => {
    const value = Number(text ?? Number.NaN);
    return Number.isInteger(value) && value >= min && value <= max ? value : undefined;
  };
const duration = integer(1, MS_MAX);
const delay = integer(1, DELAY_MS_MAX);
const peers: ParameterParser = (text) => ((text ?? '').length <= PEERS_LENGTH_MAX ? (text ?? '') : undefined);

const PARAMETERS: Readonly<Record<FaultKind, Readonly<Record<string, ParameterParser>>>> = {
  'block-loop': { ms: duration },
  'exit-at-start': { times: integer(1, TIMES_MAX), code: integer(1, CODE_MAX) },
  'cut-links': { peers, ms: duration },
  'delay-links': { peers, delayMs: delay, ms: duration },
  'slow-disk': { delayMs: delay, ms: duration },
  'full-disk': { ms: duration },
  'failed-sync': {},
  'torn-write': {},
  'clock-offset': { offsetMs: integer(-OFFSET_MS_MAX, OFFSET_MS_MAX), ms: duration },
};

export const KNOWN_FAULTS: string = `${Object.entries(PARAMETERS)
  .map(([kind, parts]) => [kind, ...Object.keys(parts)].join(' '))
  .join(', ')}; ms up to ${MS_MAX}`;

const isKind = (kind: string): kind is FaultKind => Object.hasOwn(PARAMETERS, kind);

/** Returns undefined if the kind is unknown, or if a parameter is missing or out of bounds. */
export function parseFault(query: URLSearchParams): Fault | undefined {
  const kind = query.get('fault') ?? '';
  if (!isKind(kind)) return undefined;
  const parts = Object.entries(PARAMETERS[kind]).map(([name, part]) => [name, part(query.get(name))] as const);
  if (parts.some(([, value]) => value === undefined)) return undefined;
  // The table has validated every parameter.
  return { kind, ...Object.fromEntries(parts) } as Fault;
}

/** Returns the canonical text of a fault, over which its proof is computed. */
export function describeFault(fault: Fault): string {
  const parts: Readonly<Record<string, unknown>> = { ...fault };
  return [fault.kind, ...Object.keys(PARAMETERS[fault.kind]).map((name) => String(parts[name]))].join('|');
}
