// The entries of the command table behind `reknit passwords`.
import * as v from 'valibot';
import { ANSWERED, DIFFERING, PASSWORDS } from '../passwords/reports.js';
import { command, query } from './entry.js';
import { flag, list, text } from './fields.js';

export const PASSWORD_COMMANDS = {
  passwords: command({
    input: v.object({ component: text(), set: flag(), force: flag(), by: text() }),
    result: PASSWORDS,
    callers: ['socket', 'peer'],
    runsOn: 'component-host',
    handle: (order, { passwords }) => passwords.carryOut(order),
  }),
  /** The databases of all hosts whose servers lack a declared password. */
  'differing-passwords': query({
    input: v.object({}),
    result: DIFFERING,
    callers: ['socket', 'peer'],
    handle: (_, { passwords }) => passwords.differing(),
  }),
  /** Another agent may ask this even without `fleet.remoteCommands`. */
  'declared-passwords': query({
    input: v.object({ component: v.optional(text()), salt: v.optional(text()) }),
    result: list(ANSWERED),
    callers: ['peer'],
    handle: (question, { passwords }) => passwords.own.answer(question),
  }),
  'set-passwords': command({
    input: v.object({ subject: text(), salt: text(), digest: text(), by: text() }),
    result: v.object({ isSet: flag() }),
    callers: ['peer'],
    async handle(order, { passwords }) {
      await passwords.own.set(order);
      return { isSet: true };
    },
  }),
};
