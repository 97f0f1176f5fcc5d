// The entries of the command table behind `reknit host add`, `replace` and `remove`.
import * as v from 'valibot';
import { AgentError } from '../agent-error.js';
import { ROSTER } from '../roster/roster.js';
import { type Context, command } from './entry.js';
import { number, oneOf, text } from './fields.js';

export const ROSTER_COMMANDS = {
  roster: command({
    input: v.object({}),
    result: ROSTER,
    callers: ['socket', 'peer'],
    runsOn: 'any-host',
    changes: false,
    handle: (_, context) => keeperOf(context).current,
  }),
  /** Answers once this host has the change. `forget` deletes what the store has about a host that is no longer in the roster. */
  'change-roster': command({
    input: v.object({
      change: oneOf(['add', 'remove', 'forget']),
      host: ROSTER.entries.hosts.item,
      by: text(),
      replaceAfterMs: v.optional(number()),
    }),
    result: ROSTER,
    callers: ['socket'],
    runsOn: 'any-host',
    changes: true,
    async handle({ change, ...order }, context) {
      const [keeper, { name }] = [keeperOf(context), order.host];
      if (change !== 'forget') return keeper.change({ change, ...order });
      if (keeper.current.hosts.some((each) => each.name === name))
        throw new AgentError('refused', `host ${name} is in the fleet`);
      await context.engine.moves?.forget(name);
      return keeper.current;
    },
  }),
};

function keeperOf({ roster }: Context): NonNullable<Context['roster']> {
  if (roster === undefined) throw new AgentError('refused', 'this agent was started without  fleet.remoteCommands: true');
  return roster;
}
