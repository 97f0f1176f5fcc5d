// Reads the journal of a directory's last agent, so that incidents and reasons can be shown while no agent runs.
import { type Decision, decisionOnWallClock, type Incident, Journal, onWallClock } from '@reknit/model';
import type { ProcessIdentity } from '@reknit/runtime';
import { createNodeDisk } from '@reknit/runtime/node';
import { journalDirectory } from './agent-files.js';

export interface LastKnown {
  /** The incidents, oldest first. */
  readonly incidents: readonly Incident[];
  readonly decisions: readonly Decision[];
  /** The processes that it supervised and did not know to have ended. */
  readonly processes: readonly ProcessIdentity[];
  /** The latest start of each subject. */
  readonly subjects: readonly {
    readonly subject: string;
    readonly process: ProcessIdentity | undefined;
    readonly wasReady: boolean;
  }[];
}

/** Returns undefined if no agent has ever run there. It changes nothing on disk. */
export function readLastKnown(dataDir: string): LastKnown | undefined {
  const memory = Journal.peek({ disk: createNodeDisk() }, journalDirectory(dataDir));
  if (memory === undefined) return undefined;
  const processes = [...memory.subjects.values()].flatMap(({ process }) => process ?? []);
  const subjects = [...memory.subjects].map(([subject, { process, boot }]) => ({
    subject,
    process,
    wasReady: boot !== undefined,
  }));
  return {
    incidents: [...memory.incidents.values()].map((incident) => onWallClock(incident)),
    decisions: memory.decisions.map(decisionOnWallClock),
    processes,
    subjects,
  };
}
