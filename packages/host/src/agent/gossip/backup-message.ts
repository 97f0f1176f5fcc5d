// The part of a role report that describes the backup of its database.
import { BACKUP_JOBS, type BackupMemory, type InstanceBackupReport } from '@reknit/recovery';
import * as v from 'valibot';
import { schemaOf, text, time } from './checks.js';

const prose = v.optional(v.string());
const failure = v.object({ fault: v.string(), message: v.string() });

/** An agent also keeps it in a file. */
export const BACKUP_MEMORY = schemaOf<BackupMemory>()({
  version: v.pipe(v.number(), v.safeInteger()),
  to: v.string(),
  origin: v.string(),
  history: prose,
  place: prose,
  newest: v.optional(v.object({ id: v.string(), stamp: prose })),
  verified: v.optional(v.object({ backup: v.string(), stamp: prose, dataset: v.string(), at: time, tookMs: time })),
  doubt: v.optional(v.object({ backup: v.string(), failure: v.optional(failure) })),
});

export const BACKUP_REPORT = schemaOf<InstanceBackupReport>()({
  to: v.string(),
  encrypted: v.boolean(),
  place: prose,
  memory: v.optional(BACKUP_MEMORY),
  failures: v.array(failure),
  runner: v.optional(
    v.object({ atRiskMs: v.optional(time), confirmedAgoMs: v.optional(time), newestAt: v.optional(time), activity: prose }),
  ),
  requests: v.array(v.object({ id: text, to: text, kind: v.picklist(BACKUP_JOBS), token: prose })),
  answers: v.array(v.object({ id: text, state: v.picklist(['running', 'succeeded', 'failed']), text: v.string(), fault: prose })),
});
