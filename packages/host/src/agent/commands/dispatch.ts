// The one way into the command table, behind the control socket, the dashboard's routes and the link between agents.

import { say } from '@reknit/base/codes';
import * as v from 'valibot';
import { AgentError } from '../agent-error.js';
import type { Peers } from '../remote/run-on-host.js';
import type { AgentParts, CommandEntry, Dispatch } from './entry.js';
import { forward, type Named, otherHostOf } from './forward.js';
import { LongOperations } from './long-operations.js';
import { findIncident, requireSubject } from './lookup.js';
import { COMMANDS } from './table.js';

export function createDispatch(parts: AgentParts & Peers, table: Record<string, CommandEntry> = COMMANDS): Dispatch {
  const operations = new LongOperations(parts.runtime, parts.config, parts.hasStopped);
  operations.resume((checkpoint) => table[checkpoint.kind]!.resume!(checkpoint as never, parts));
  const known = v.object({ kind: v.picklist(Object.keys(table)) });
  const dispatch: Dispatch = async (command, caller, connection) => {
    const { kind } = parse(known, command);
    const entry = table[kind]!;
    if (!entry.callers.includes(caller))
      throw new AgentError('refused', say('command.forbidden', { command: kind, caller, callers: entry.callers.join(', ') }));
    const input: Named = parse(entry.input, command);
    // What a peer has sent is never sent on, so no loop can form. An action is routed as a whole, and events tell only of this host.
    const mayForward = caller === 'socket' && entry.callers.includes('peer') && connection?.isSubscribed !== true;
    const host = mayForward && parts.config.gossip?.remoteCommands === true ? otherHostOf(entry, input, parts) : undefined;
    if (host !== undefined) return await forward(host, kind, input, parts);
    // A command for a whole component may name an instance of another host, and its handler checks that name.
    const isOfComponent = entry.runsOn === 'component-host' && input.component !== undefined;
    if (entry.runsOn !== 'any-host' && !isOfComponent && input.subject !== undefined)
      requireSubject(parts.engine, input.subject, { takesJobs: entry.runsOn === 'component-host' });
    if (entry.runsOn === 'incident-host') input.id = findIncident(parts.engine.incidents(), input.id!).id;
    const level = caller === 'peer' && input.by !== undefined ? 'info' : 'debug';
    parts.runtime.log.log(level, 'runs a command', { kind, caller, by: input.by ?? '' });
    return await entry.handle(input, { ...parts, ...connection, caller, operations, dispatch });
  };
  return dispatch;
}

function parse<Value>(schema: v.GenericSchema<unknown, Value>, command: unknown): Value {
  const parsed = v.safeParse(schema, command);
  if (!parsed.success) throw new AgentError('refused', say('command.unknown'));
  return parsed.output;
}

/** Serves a transport that listens before the agent is complete. */
export const deferredDispatch =
  (current: () => Dispatch | undefined): Dispatch =>
  (...call) =>
    current()?.(...call) ?? Promise.reject(new AgentError('refused', say('command.still-starting')));
