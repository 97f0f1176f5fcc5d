// The summary of a demo, and the rule for its verdict.
import type { Incident, Times } from '@reknit/model';
import { describeViolations, type LoadVerdict } from '../load/checked-load.js';
import type { Killed } from '../load/kill.js';

export interface Summary {
  readonly kind: 'summary';
  readonly passed: boolean;
  readonly killed: { readonly name: string; readonly pid: number; readonly at: number };
  readonly incident: { readonly id: string; readonly phase: Incident['phase']['kind']; readonly times: Times } | null;
  /** Milliseconds from the kill, as the clients saw it. */
  readonly firstAcceptedWriteMs: number | null;
  readonly operations: number;
  readonly acknowledged: number;
  readonly reads: number;
  readonly refused: number;
  readonly unknown: number;
  readonly lost: number;
  readonly stale: number;
  readonly unread: number;
  readonly linearizable: 'yes' | 'no' | 'not known';
  readonly revisionsInOrder: boolean;
  /** The reasons why the demo failed, as sentences. */
  readonly objections: readonly string[];
}

export interface Findings {
  readonly killed: Killed;
  readonly incident: Incident | undefined;
  /** Without an agent no incident is expected. The default is true. */
  readonly hasAgent?: boolean;
  readonly verdict: LoadVerdict;
  readonly firstAcceptedWriteMs: number | undefined;
}

export function summarize({ killed, incident, hasAgent = true, verdict, firstAcceptedWriteMs }: Findings): Summary {
  const { linearizability, revisions, writes, operations, reads } = verdict;
  const objections = hasAgent ? failuresOf(incident, verdict) : describeViolations(verdict);
  return {
    kind: 'summary',
    passed: objections.length === 0,
    killed: { name: killed.name, pid: killed.process.pid, at: killed.at },
    incident: incident === undefined ? null : { id: incident.id, phase: incident.phase.kind, times: incident.times },
    firstAcceptedWriteMs: firstAcceptedWriteMs === undefined ? null : Math.round(firstAcceptedWriteMs * 10) / 10,
    operations,
    acknowledged: writes.acknowledged,
    reads,
    refused: writes.failed,
    unknown: writes.unknown,
    lost: writes.lost,
    stale: writes.stale,
    unread: writes.unread.length,
    linearizable: linearizability.kind === 'linearizable' ? 'yes' : linearizability.kind === 'violation' ? 'no' : 'not known',
    revisionsInOrder: revisions.kind === 'ordered',
    objections,
  };
}

function failuresOf(incident: Incident | undefined, verdict: LoadVerdict): readonly string[] {
  const healed = incident?.phase.kind === 'resolved';
  const what =
    incident === undefined
      ? 'the agent opened no incident for the kill'
      : `the incident is not resolved but ${incident.phase.kind}`;
  return [...(healed ? [] : [what]), ...describeViolations(verdict)];
}
