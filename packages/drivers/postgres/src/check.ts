// One topic of an inspection.
import type { Call, Inspection } from '@reknit/model';
import type { LocalServer, Status } from './local-server.js';
import type { Site } from './site.js';

export interface Inspected {
  readonly site: Site;
  /** Only inspections use this connection, so a slow statement delays no other call. */
  readonly server: LocalServer;
  readonly status: Status;
  readonly call: Call;
  /** A planned change depends on the findings, so none may come from an earlier look. */
  readonly isFresh?: boolean;
}

export type Findings = Partial<Inspection>;

/** It may run beside any other call of the driver. */
export type Check = (inspected: Inspected) => Promise<Findings>;

/** Findings travel by gossip, and must be short. */
const NAMES_MAX = 3;

/** Returns one text such as `2 logical slots (audit, search)`, or none without names. */
export function listed(noun: string, names: readonly string[]): readonly string[] {
  const shown = [...names.slice(0, NAMES_MAX), ...(names.length > NAMES_MAX ? ['...'] : [])];
  return names.length === 0 ? [] : [`${names.length} ${noun}${names.length === 1 ? '' : 's'} (${shown.join(', ')})`];
}
