// The requests that operators make of the engine, and their refusal.
import { assert } from '@reknit/base';
import type { Mode } from '../model/actions.js';
import type { Incident } from '../model/incident.js';
import type { Response } from './supervisor/contract.js';

/** The error for a request that is not carried out. Its message says what is wrong and what helps. */
export class RequestRefused extends Error {
  override readonly name: string = 'RequestRefused';
}

/** @throws RequestRefused */
export function incidentIn(response: Response | undefined): Incident {
  if (response?.kind === 'refused') throw new RequestRefused(response.reason);
  assert(response?.kind === 'accepted', 'an order is accepted or refused', () => response);
  return response.incident;
}

export interface MendRequest {
  /**
   * `repair` sets its data aside and fetches them again from its peers, `replace` lets a spare take its place, and
   * `reload` makes it read its files again.
   */
  readonly action: 'repair' | 'replace' | 'reload';
  readonly by: string;
  /** If true, it is done even if that costs the majority. */
  readonly force: boolean;
}

export interface ModeRequest {
  /** Without a subject the request applies to everything. */
  readonly subject?: string;
  readonly mode: Mode | undefined;
  readonly by: string;
}

export const spokenMode = (mode: Mode | undefined): string =>
  mode === undefined ? 'mode as declared' : `mode ${typeof mode === 'object' ? mode.kind : mode}`;

export interface PauseRequest {
  /** Without a subject the request applies to everything. */
  readonly subject?: string;
  readonly forMs: number;
  readonly by: string;
}
