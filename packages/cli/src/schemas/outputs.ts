// What each command prints with `--json`. scripts/output-schemas.mjs writes the published files from this. The commands import only
// its types, so it adds nothing to their start.
import { CONDITION, INCIDENT, PAUSE } from '@reknit/host/commands';
import type * as v from 'valibot';
import { AGENT_OUTPUTS } from './agent.js';
import { BACKUP_OUTPUTS } from './backup.js';
import { MACHINE_OUTPUTS } from './machines.js';
import { titled } from './parts.js';
import { DIAGNOSED, FAULT, RUN_OUTPUTS } from './runs.js';
import { STATUS_OUTPUT } from './status.js';
import { KEYSPACE_SUMMARY, STORE_OUTPUTS } from './store.js';

export const OUTPUTS = {
  ...AGENT_OUTPUTS,
  ...BACKUP_OUTPUTS,
  ...MACHINE_OUTPUTS,
  ...RUN_OUTPUTS,
  ...STORE_OUTPUTS,
  status: STATUS_OUTPUT,
  'incident-record': titled('An incident', 'Times are wall-clock milliseconds; durations are milliseconds.', INCIDENT),
  condition: titled(
    'A condition',
    "The state of a host, a component, a scheduled job, a member, the store, a sharded keyspace, the backup, a host's certificates, a served certificate, a disk or a component's memory. More kinds may follow.",
    CONDITION,
  ),
};

/** The other files refer to these by their names. */
export const SHARED: Readonly<Record<string, v.GenericSchema>> = { 'incident-record': INCIDENT, condition: CONDITION };

/** The `$defs` of each file. Users' schemas may refer to them. */
export const DEFINITIONS: Readonly<Record<string, Record<string, v.GenericSchema>>> = {
  drill: { fault: FAULT, diagnosed: DIAGNOSED },
  keyspace: { summary: KEYSPACE_SUMMARY },
  pauses: { pause: PAUSE },
};

export type OutputName = keyof typeof OUTPUTS;
export type Output<Name extends OutputName> = v.InferOutput<(typeof OUTPUTS)[Name]>;
