// The protocol of an agent's control socket has one JSON text per frame. Both ends prove that they know the cluster's
// secret, each over the other's fresh challenge, before the first command.
//
//   agent → {challenge}    client → {challenge, proof}    agent → {proof, protocol} or {error}, and closes
//   client → {id, command}    agent → {id, result} or {id, error}    agent → {event}, once subscribed
//
// commands/table.ts lists the commands.

import { createHmac, randomBytes, timingSafeEqual } from 'node:crypto';
import { attempt, utf8Decode, utf8Encode } from '@reknit/base';
import type { Coded } from '@reknit/base/codes';
import type { EngineEvent } from '@reknit/engine';

/** The version of the commands, which an agent names before the first one. Agents up to 0.7.0 name none. */
export const PROTOCOL = 1;

export interface ToAgent {
  readonly challenge?: string;
  readonly proof?: string;
  readonly id?: number;
  readonly command?: object;
}

export interface FromAgent extends Omit<ToAgent, 'command'>, Coded {
  readonly protocol?: number;
  readonly result?: unknown;
  readonly error?: string;
  readonly event?: EngineEvent;
}

export type Role = 'agent' | 'client';

export const newChallenge = (): string => randomBytes(16).toString('hex');

export const prove = (secret: Uint8Array, role: Role, challenge: string): string =>
  createHmac('sha256', secret).update(`reknit control|${role}|${challenge}`).digest('hex');

export function proves(secret: Uint8Array, role: Role, challenge: string, proof: unknown): boolean {
  if (typeof proof !== 'string') return false;
  const expected = Buffer.from(prove(secret, role, challenge), 'hex');
  const given = Buffer.from(proof, 'hex');
  return given.length === expected.length && timingSafeEqual(given, expected);
}

export const encodeFrame = (message: ToAgent | FromAgent): Uint8Array => utf8Encode(JSON.stringify(message));

/** Returns undefined unless the frame is a JSON object. Its fields are checked where they are used. */
export function decodeFrame(frame: Uint8Array): Readonly<Record<string, unknown>> | undefined {
  const value: unknown = attempt(() => JSON.parse(utf8Decode(frame)));
  return typeof value === 'object' && value !== null && !Array.isArray(value) ? (value as Record<string, unknown>) : undefined;
}
