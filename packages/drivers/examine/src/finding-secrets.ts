// An examination reads raw text, and only its result is redacted. The result may quote a single word of a line, such as what looks
// like a path, without the words by which a secret is recognised. So the secrets of the raw text count as known.
import { createRedactor, isPathOrAddress, type KnownSecret } from '@reknit/base';
import type { CauseFacts } from '@reknit/diagnosis/causes';

/** A program may log a new token in every line. The errors that are quoted are searched again in any case. */
const SEEN_MAX = 256;
const SEEN_CHARACTERS_MAX = 8000;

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

export function secretsIn({ errors }: CauseFacts): readonly string[] {
  const seen = new SeenSecrets();
  for (const { lines } of errors) seen.search(lines.join('\n'));
  return [...seen.values];
}

/** Plain paths and addresses stay, because a replay of the facts must recognise them. */
export function recordingOf(facts: CauseFacts, known: readonly KnownSecret[]): string {
  const redact = createRedactor(known.filter((each) => !isPathOrAddress(textOf(each))));
  return `${JSON.stringify(facts, (_, value: unknown) => (typeof value === 'string' ? redact(value) : value))}\n`;
}
