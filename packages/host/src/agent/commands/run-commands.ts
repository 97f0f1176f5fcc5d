// The entries of the command table behind `reknit job`.
import type { Run } from '@reknit/model';
import * as v from 'valibot';
import { command, query } from './entry.js';
import { anyObject, flag, list, text } from './fields.js';
import { partOf } from './lookup.js';
import { SCHEDULED_RUN } from './results.js';

const JOB = { component: v.pipe(v.string(), v.nonEmpty()) };
const OF_JOB = { callers: ['socket', 'action', 'peer'], runsOn: 'component-host' } as const;

export const RUN_COMMANDS = {
  /** Starts a run of a scheduled job on this host, and answers at once. */
  run: command({
    ...OF_JOB,
    input: v.object({ ...JOB, by: text(), force: flag() }),
    result: SCHEDULED_RUN,
    handle: ({ component, ...order }, { engine }) => partOf(engine, 'schedules').job(component).run(order),
  }),
  /** Answers once the run of this host has ended. */
  'stop-run': command({
    ...OF_JOB,
    input: v.object({ ...JOB, by: text() }),
    result: SCHEDULED_RUN,
    handle: ({ component }, { engine }) => partOf(engine, 'schedules').job(component).stopRun(),
  }),
  /** The runs of any job that this host remembers, the newest first. With `awaits` it answers when that run ends, or after a few seconds. */
  runs: query({
    callers: ['socket', 'action', 'peer'],
    input: v.object({ ...JOB, awaits: v.optional(text()) }),
    result: list(anyObject() as v.GenericSchema<Run>),
    async handle({ component, awaits }, { engine, runs }) {
      if (awaits !== undefined) await partOf(engine, 'schedules').job(component).whenEnded(awaits);
      return runs.list(component);
    },
  }),
};
