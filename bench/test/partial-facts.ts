// Turns recorded facts into those of an examination that has run out of time.
import type { CauseFacts } from '@reknit/diagnosis/causes';

const PROCESSES = { process: undefined, host: undefined };
const FILES = { paths: [], disks: [], changes: [] };
const CONNECTIONS = { peers: [], dependencies: [], takenPorts: [], clients: undefined, ports: undefined };
const LOG = { errors: [], setVariables: [], paths: [], isLogUnread: true };

const GAPS: Readonly<Record<string, Partial<CauseFacts>>> = {
  processes: PROCESSES,
  log: LOG,
  changes: { changes: [] },
  disks: { disks: [], changes: [] },
  files: FILES,
  connections: CONNECTIONS,
  'files and connections': { ...FILES, ...CONNECTIONS },
  'all but the log': { ...PROCESSES, ...FILES, ...CONNECTIONS },
  all: { ...PROCESSES, ...FILES, ...CONNECTIONS, ...LOG },
};

/** Returns each with the name of what is missing. */
export const partsOf = (facts: CauseFacts): readonly (readonly [string, CauseFacts])[] =>
  Object.entries(GAPS).map(([missing, gap]) => [missing, { ...facts, ...gap, isPartial: true }]);
