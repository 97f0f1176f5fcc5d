// What an agent's route and a proxy agree on. `GET /primary/NAME` answers 200 with a `PrimaryAddress`, or else 503.
import type { Millis } from '@reknit/base';

export interface Address {
  readonly address: string;
  readonly port: number;
}

export interface PrimaryAddress extends Address {
  readonly epoch: number;
}

export interface Route {
  readonly address: string;
  readonly port: number;
  readonly component: string;
}

/** `none` is the agent's word that it has no serving primary. `unknown` is the lack of any word. */
export type RouteAnswer = PrimaryAddress | 'none' | 'unknown';

export const isSameAddress = (one: Address, other: Address): boolean => one.address === other.address && one.port === other.port;

/** With `?wait=EPOCH` the answer is held back while it would name this epoch, and with `?wait=none` while it would be 503. */
export const waitValueOf = (primary: PrimaryAddress | undefined): string => `${primary?.epoch ?? 'none'}`;

/** A waiting request is answered after this time anyway, so that a proxy notices a route that has become silent. */
export const ROUTE_WAIT_MS: Millis = 2000;
