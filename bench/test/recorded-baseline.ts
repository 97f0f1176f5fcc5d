// What a person would have read in the log of a recorded examination.
import type { CauseFacts } from '@reknit/diagnosis/causes';

/** Returns the message of its newest error, if it has one. A status in an access log is no message. */
export const newestErrorIn = ({ errors }: CauseFacts): readonly string[] =>
  errors
    .filter(
      ({ source, severity, headline }) => source !== 'probe' && severity !== 'remark' && !headline.startsWith('requests fail'),
    )
    .filter(({ headline }) => !/Exception on \S+ \[[A-Z]+\]$/.test(headline))
    .slice(0, 1)
    .map(({ headline }) => headline);
