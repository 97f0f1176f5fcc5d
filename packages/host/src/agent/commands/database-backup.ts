// The entries of the command table for the backup of a database. Each starts a long operation, whose `result` is the engine's.
import * as v from 'valibot';
import { command } from './entry.js';
import { flag, number, oneOf, text } from './fields.js';
import { OPERATION } from './long-operations.js';

const PATH = v.pipe(v.string(), v.startsWith('/'));

const SOURCE = v.object({
  to: v.pipe(v.string(), v.regex(/^(\/|s3:\/\/)/)),
  keyFile: v.exactOptional(PATH),
  oldKeyFiles: v.exactOptional(v.array(PATH)),
  endpoint: v.exactOptional(text()),
  region: v.exactOptional(text()),
  envFile: v.exactOptional(PATH),
  caFile: v.exactOptional(PATH),
});

const RESTORE = command({
  input: v.object({
    component: text(),
    by: text(),
    to: v.optional(number()),
    into: v.optional(PATH),
    from: v.optional(SOURCE),
    history: v.optional(text()),
    isApproved: v.optional(flag()),
    force: v.optional(flag()),
  }),
  result: OPERATION,
  callers: ['socket'],
  runsOn: 'component-host',
  changes: true,
  handle: ({ component, ...request }, { engine, operations }) =>
    operations.start(`the restore of ${component}`, async (report) => {
      const result = await engine.backupOf(component).restore(request, (message) => report({ message }));
      return { result, message: result.outcome };
    }),
});

export const DATABASE_BACKUP_COMMANDS = {
  'database-backup': command({
    input: v.object({ component: text(), job: oneOf(['now', 'new-place', 'verify', 'list']) }),
    result: OPERATION,
    callers: ['socket'],
    runsOn: 'component-host',
    changes: false,
    handle: ({ component, job }, { engine, operations }) =>
      operations.start(`the backup job of ${component}`, async (report) => ({
        result: await engine.backupOf(component).order(job, (message) => report({ message })),
        message: 'done',
      })),
  }),
  'restore-database': RESTORE,
  // An agent of 0.3.0 would ignore `from` and `history`, and restore something else. It refuses this name.
  'restore-database-from': RESTORE,
};
