// An examination reads raw text, and only its result is redacted. The result may quote a single word of a line, such as what looks
// like a path, without the words by which a secret is recognised. So the secrets of the raw text, and their pieces, count as known.
import { createRedactor, type KnownSecret, looksRandom, type Redactor } from '@reknit/base';
import type { CauseFacts } from '@reknit/recovery/causes';

/** A program may log a new token in every line. The errors that are quoted are searched again in any case. */
const SEEN_MAX = 256;
const SEEN_CHARACTERS_MAX = 8000;
const PATH_OR_ADDRESS = /^(?:\.?\/[a-z][\w./-]*|(?:\w+:\/\/)?[\w.-]+:\d+\/?|\w+:\/\/[\w.-]+\/?|localhost|[\d.]+\.\d+)$/;
const PIECE = /[\w-]{8,}/g;

/** The newest secrets that were recognised in raw text. */
export class SeenSecrets {
  readonly values: Set<string> = new Set();
  readonly search: (text: string) => void = createRedactor([], (secret) => {
    // In "/run/db_password: permission denied", a plain word stands where a password might.
    if (/^[A-Z]?[a-z]*$/.test(secret)) return;
    // A slice would keep the whole piece of the log in memory.
    this.values.add(Buffer.from(secret.slice(0, SEEN_CHARACTERS_MAX)).toString());
    if (this.values.size > SEEN_MAX) this.values.delete(this.values.values().next().value!);
  });
}

const textOf = (secret: KnownSecret): string => (typeof secret === 'string' ? secret : secret[1]);

function piecesOf(secret: KnownSecret): readonly KnownSecret[] {
  const value = textOf(secret);
  if (PATH_OR_ADDRESS.test(value) || value.includes('://')) return [];
  const pieces = [...(value.includes('\n') ? value.split(/\s*\n\s*/) : []), ...(value.match(PIECE) ?? []).filter(looksRandom)];
  return pieces.map((piece) => (typeof secret === 'string' ? piece : [secret[0], piece]));
}

export const redactorOfFindings = (known: readonly KnownSecret[]): Redactor =>
  createRedactor([...known, ...known.flatMap(piecesOf)]);

export function secretsIn({ errors }: CauseFacts): readonly string[] {
  const seen = new SeenSecrets();
  for (const { lines } of errors) seen.search(lines.join('\n'));
  return [...seen.values];
}

/** Plain paths and addresses stay, because a replay of the facts must recognise them. */
export function recordingOf(facts: CauseFacts, known: readonly KnownSecret[]): string {
  const redact = redactorOfFindings(known.filter((each) => !PATH_OR_ADDRESS.test(textOf(each))));
  return `${JSON.stringify(facts, (_, value: unknown) => (typeof value === 'string' ? redact(value) : value))}\n`;
}
