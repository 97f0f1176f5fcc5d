// What a person would have read in the log of a recorded examination.
import type { CauseFacts } from '@reknit/diagnosis/causes';

/** The probes and requests of a scenario repeat an error that lasts within this time. */
const CEASED_MS = 5000;

/** Returns the messages of its newest errors, which were read together. A status in an access log is no message. */
export function newestErrorIn({ errors }: CauseFacts): readonly string[] {
  const messages = errors
    .filter(
      ({ source, severity, headline }) => source !== 'probe' && severity !== 'remark' && !headline.startsWith('requests fail'),
    )
    .filter(({ headline }) => !/Exception on \S+ \[[A-Z]+\]$/.test(headline));
  const [newest] = messages;
  const isBeside = (each: (typeof errors)[number]): boolean => each.count === 1 && each.lastAt === newest?.lastAt;
  return messages.filter((each) => each === newest || isBeside(each)).map(({ headline }) => headline);
}

/** Leaves out an end of a chain whose errors have ceased while those of the other last, as the manual says. */
export function newestErrorsOf(ends: readonly CauseFacts[]): readonly (readonly string[])[] {
  const lasting = ends.filter(({ at, errors, wellUntil = 0, caller }) =>
    errors.some(
      ({ source, lastAt }) => source === 'log' && at - lastAt < CEASED_MS && (caller !== undefined || lastAt > wellUntil),
    ),
  );
  return (lasting.length > 0 ? lasting : ends).map(newestErrorIn);
}
