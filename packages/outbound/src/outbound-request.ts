// What the callers of `fetchOutbound` give and catch.

export interface OutboundRequest {
  readonly method: string;
  readonly headers: Headers | Readonly<Record<string, string>>;
  readonly body?: string | Uint8Array | undefined;
  readonly signal: AbortSignal;
  /** It is called with the cause and the cure if the request went directly because its proxy had failed. */
  readonly onBypass?: ((warning: string) => void) | undefined;
}

/** The server was reached neither through the proxy nor directly. The message has cause and cure, and no part of a URL. */
export class NoRouteError extends Error {}
