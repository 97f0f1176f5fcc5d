// Asks whoever listens at a peer address for its report. That needs no majority, and changes nothing.
import type { Millis } from '@reknit/base';
import type { NodeId } from '@reknit/consensus';
import { INQUIRY } from '../../peers/handshake.js';
import type { Answer, Application } from '../join.js';
import { decodeReport, NO_REPORT, type PeerReport } from './messages.js';

/** This covers the TLS handshake over a slow link. A silent peer delays each round by it. */
const REPORT_WITHIN: Millis = 3000;

/** A report, with what its sender has proved in the handshake. */
export interface Heard extends PeerReport {
  readonly clusterId: bigint;
  readonly nodeId: string;
  readonly incarnation: string;
  readonly bootId: string;
}

export interface AskedPeer {
  readonly name: string;
  /** The id that it would have as a founder. */
  readonly nodeId: NodeId;
  readonly address: string;
  /** A text says why there is none. */
  readonly answer: Heard | string;
}

/** It names no URL, so that a version which takes it for an application admits nobody. */
export const inquiryOf = (name: string): Application => ({
  name,
  peerUrls: [],
  incarnation: '',
  purpose: INQUIRY,
  within: REPORT_WITHIN,
});

/** Only an explicit report counts as empty. Any other proven answer may come from an older version that holds data. */
export function heardIn(answer: Answer): Heard | string {
  if (answer.kind === 'lost') return answer.why;
  const { clusterId, from: nodeId, incarnation, bootId } = answer.sender;
  const report = answer.kind === 'report' ? decodeReport(answer.report) : undefined;
  return { clusterId, nodeId, incarnation, bootId, ...(report ?? NO_REPORT) };
}
