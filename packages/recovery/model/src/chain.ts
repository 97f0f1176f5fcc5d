// What a failing program knows of the last program of its chain, and what that one is told. recover/chain-rule.ts decides from it.
import type { Millis } from '@reknit/base';
import type { Name, OpenSet } from './report-fields.js';

/**
 * `firm`: the errors or sockets of each caller point to its callee, or a proxy passes on the errors of its only upstream.
 * `weak`: they only fail at the same time.
 */
export type LinkStrength = OpenSet<'firm' | 'weak'>;

/** The supervised program behind a failing one that calls no other on the way to the root. A database is one only while it is stopped. */
export interface LastProgram {
  readonly subject: string;
  readonly component: string;
  readonly link: LinkStrength;
  /**
   * - `stopped`: it was stopped on request.
   * - `failing`: it is down, or fails its own probes.
   * - `erring`: it passes its probes or has none, but requests are seen to fail in it.
   * - `named`: it shows nothing, and only the errors of its caller name it.
   * - `unproven`: the requests do not reach it, it is only one of several upstreams of a proxy, or only its change or its clock is blamed.
   */
  readonly state: 'stopped' | 'failing' | 'erring' | 'named' | 'unproven';
  /** All instances of its component were stopped on request. */
  readonly isWhollyStopped?: boolean | undefined;
  /** Its agent would take a complaint about its present process. */
  readonly takesTrial: boolean;
}

/** The last program, followed through all traces of one failure. Times are in the agent's stamp. */
export interface Chain extends LastProgram {
  readonly since: number;
  /** It has passed its probes during this failure, so passing them again is no recovery. */
  readonly hasPassed: boolean;
  /** The time since which it serves the requests that failed. */
  readonly recoveredAt?: number | undefined;
}

/** A caller fails, and the last program of its chain passes its own probes or has none. */
export interface Complaint {
  readonly caller: Name;
  readonly subject: Name;
  /** It is `firm` only if a declared probe of the caller fails too. */
  readonly link: LinkStrength;
  /** How long ago the caller was last well. */
  readonly agoMs: Millis;
  /** The caller may be served again: its newest probe has passed, or the report of its host is late. */
  readonly isInDoubt?: boolean | undefined;
}
