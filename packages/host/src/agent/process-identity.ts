// How the files of an agent name a process.
import type { ProcessIdentity } from '@reknit/runtime';
import * as v from 'valibot';

export const PROCESS_IDENTITY: v.GenericSchema<ProcessIdentity> = v.object({ pid: v.number(), startTime: v.number() });
