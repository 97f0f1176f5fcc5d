// The entries of the command table for the backup of a database. Each starts a long operation, whose `result` is the engine's.
import type { Engine } from '@reknit/engine';
import * as v from 'valibot';
import { command, query } from './entry.js';
import { flag, number, oneOf, text } from './fields.js';
import { OPERATION, type Work } from './long-operations.js';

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

type Request = Parameters<ReturnType<Engine['backupOf']>['restore']>[0] & { readonly component: string };

const restoring =
  (engine: Engine, { component, ...request }: Request): Work =>
  async (report) => {
    const onStaged: Request['onStaged'] = (staged) =>
      report({
        message: 'the restored data are complete',
        checkpoint: { kind: 'restore-database', component, by: request.by, staged },
      });
    const result = await engine.backupOf(component).restore({ ...request, onStaged }, (message) => report({ message }));
    return { result, message: result.outcome };
  };

const RESTORE = command({
  input: v.object({
    component: text(),
    by: text(),
    to: v.optional(number()),
    into: v.optional(PATH),
    from: v.optional(SOURCE),
    history: v.optional(text()),
    isApproved: v.optional(flag()),
    allowUnusable: v.optional(flag()),
    acceptLoss: v.optional(flag()),
    runJobs: v.optional(flag()),
    force: v.optional(flag()),
  }),
  result: OPERATION,
  callers: ['socket', 'peer'],
  runsOn: 'component-host',
  handle: (request, { engine, operations }) =>
    operations.start(`the restore of ${request.component}`, restoring(engine, request)),
  resume: (request: Request, { engine }) => restoring(engine, request),
});

export const DATABASE_BACKUP_COMMANDS = {
  'database-backup': query({
    input: v.object({ component: text(), job: oneOf(['now', 'new-place', 'verify', 'list']) }),
    result: OPERATION,
    callers: ['socket', 'peer'],
    runsOn: 'component-host',
    handle: ({ component, job }, { engine, operations }) =>
      operations.start(`the backup job of ${component}`, async (report) => ({
        result: await engine.backupOf(component).order(job, (message) => report({ message })),
        message: 'done',
      })),
  }),
  'restore-database': RESTORE,
  // A command of 0.7.0 uses this name if the request has `from` or `history`.
  'restore-database-from': RESTORE,
};
