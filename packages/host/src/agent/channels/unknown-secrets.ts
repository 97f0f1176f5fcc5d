// The output of a service whose variables could not be read cannot be cleared of their values, so no page may quote it.

import { subjectsOf } from '@reknit/config';
import type { PageChannel } from '@reknit/health';
import type { ProcessComponent } from '@reknit/kinds';
import type { OwnedDriver } from '@reknit/services';
import { withoutQuotes } from './without-quotes.js';

/** A page quotes the links of its chain too, and the conditions that it speaks for. Any mention of the name therefore counts. */
export function quotingOnlyIfSafe(
  channel: PageChannel,
  components: () => readonly ProcessComponent[],
  driver: () => Pick<OwnedDriver, 'hasUnknownSecrets'>,
): PageChannel {
  const isUnsafe = (each: ProcessComponent): boolean => subjectsOf(each).some((subject) => driver().hasUnknownSecrets(subject));
  return {
    ...channel,
    send(page) {
      const words = new Set(
        JSON.stringify(page)
          .match(/[a-z][a-z\d-]*/g)
          ?.map((word) => word.replace(/-\d+$/, '')),
      );
      return channel.send(components().some((each) => words.has(each.name) && isUnsafe(each)) ? withoutQuotes(page) : page);
    },
  };
}
