// Finds the TCP connections on which a request has had no answer yet. /proc does not say who spoke last, so this asks `ss`.
import { execFile } from 'node:child_process';
import type { Millis } from '@reknit/base';
import type { TcpSocket } from './descriptors.js';

const SS_MS_MAX: Millis = 1000;
const PORTS_MAX = 64;
const OUTPUT_BYTES_MAX: number = 8 * 2 ** 20;
/** A server that keeps up answers sooner. */
const WAIT_MS_MIN: Millis = 250;
/** The kernel counts in ticks of up to this length. */
const TICK_MS: Millis = 10;
/** A server that has no answer to send acknowledges a request within this time. A later acknowledgement is a keep-alive. */
const ACKNOWLEDGED_MS: Millis = 500;
/** A connection that has sent more without ever getting an answer carries logs or metrics. */
const REQUEST_PACKETS_MAX = 4;

export interface OpenRequest {
  /** The target of a descriptor that leads to its socket. */
  readonly target: string;
  readonly waitedMs: Millis;
  /** It was sent right after an answer. So is the next statement of a transaction, but also a message that needs no answer. */
  readonly isFollowUp: boolean;
  /** The packets with data that its connection has sent so far. */
  readonly packets: number;
}

/** Reads the output of `ss -Htine`, which leaves out a field that is zero. */
export function openRequestsIn(output: string): readonly OpenRequest[] {
  return output.split(/\n(?=\S)/).flatMap((entry) => {
    const field = (name: string): number => Number(new RegExp(`\\s${name}:(\\d+)`).exec(entry)?.[1] ?? 0);
    const [sentMs, receivedMs, packets] = [field('lastsnd'), field('lastrcv'), field('data_segs_out')];
    if (packets === 0 || sentMs < WAIT_MS_MIN) return [];
    const request = { target: `socket:[${field('ino')}]`, waitedMs: sentMs, isFollowUp: false, packets };
    if (field('data_segs_in') === 0) return packets <= REQUEST_PACKETS_MAX ? request : [];
    if (receivedMs - sentMs > TICK_MS) return request;
    const acknowledgedAfterMs = sentMs - field('lastack');
    const isLast =
      receivedMs > sentMs || (receivedMs === sentMs && acknowledgedAfterMs > TICK_MS && acknowledgedAfterMs <= ACKNOWLEDGED_MS);
    return isLast ? { ...request, isFollowUp: true } : [];
  });
}

/** Returns undefined if `ss` is not installed, or fails. */
export async function readOpenRequests(
  outgoing: readonly TcpSocket[],
  networkPid: number | undefined,
): Promise<readonly OpenRequest[] | undefined> {
  const ports = [...new Set(outgoing.map(({ remote }) => remote.slice(remote.lastIndexOf(':'))))].slice(0, PORTS_MAX);
  if (ports.length === 0) return [];
  const entry = networkPid === undefined ? [] : ['nsenter', `--net=/proc/${networkPid}/ns/net`];
  const [command, ...args] = [
    ...entry,
    'ss',
    '-Htine',
    'state',
    'established',
    `( ${ports.map((port) => `dport = ${port}`).join(' or ')} )`,
  ];
  const options = { cwd: '/', env: { PATH: '/usr/bin:/usr/sbin:/bin:/sbin' }, timeout: SS_MS_MAX, maxBuffer: OUTPUT_BYTES_MAX };
  return await new Promise<readonly OpenRequest[] | undefined>((done) =>
    execFile(command!, args, options, (error, output) => done(error === null ? openRequestsIn(output) : undefined)),
  ).catch(() => undefined);
}
