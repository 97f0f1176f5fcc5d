// Turns the errors with which a server refuses all its clients into a cause and a cure.
import type { MessageCode } from '@reknit/base/codes';

export const AT_MAXCLIENTS: string = 'has reached maxclients and refuses new connections; close idle ones, or raise  maxclients';

const CAUSES: readonly (readonly [RegExp, string, MessageCode?])[] = [
  [/\bOOM /, 'has reached maxmemory and refuses writes; delete keys, raise  maxmemory , or set a  maxmemory-policy  that evicts'],
  [/max number of clients/, AT_MAXCLIENTS, 'error.too-many-clients'],
  [/\bBUSY .*SCRIPT KILL/, 'is busy with a script; end it with SCRIPT KILL, or with SHUTDOWN NOSAVE if it has written'],
  [/\bBUSY .*FUNCTION KILL/, 'is busy with a script; end it with FUNCTION KILL, or with SHUTDOWN NOSAVE if it has written'],
  [
    /\bMISCONF /,
    'cannot save its data and refuses writes (MISCONF); its log says whether space, memory or a permission is missing',
  ],
  [/\bNOREPLICAS /, 'has fewer replicas than  min-replicas-to-write  and refuses writes; bring one back, or lower that setting'],
];

/** @returns the rest of a sentence whose subject is the server */
export function causeOf(error: string): { readonly text: string; readonly code: MessageCode | undefined } | undefined {
  const found = CAUSES.find(([pattern]) => pattern.test(error));
  return found && { text: found[1], code: found[2] };
}
