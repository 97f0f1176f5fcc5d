// A session carries ordered frames between two processes, and fails as a whole. A frame arrives complete or not at all. On Node
// a session is one TCP connection. The simulated network may also drop, duplicate and reorder single frames, which is harsher
// than TCP. The protocols above must tolerate that; those that need order number their frames and end the session on a gap.

export type CloseReason =
  /** Nobody listens there: evidence that the process is gone. */
  | 'refused'
  /** The other end closed or its process ended. */
  | 'ended'
  /** The connection broke or could not be made in time. */
  | 'failed'
  /** This end called `close`. */
  | 'closed-here'
  /** A frame was too large or damaged. */
  | 'malformed';

export interface SessionHandlers {
  /** The other machine has accepted a dialled connection, and the TLS handshake begins. It is not called without TLS. */
  onHandshake?(): void;
  /** The session can carry frames now. It is not called for accepted sessions, which are open from the start. */
  onOpen?(): void;
  /** The receiver may keep the frame, but not change it. On Node it may be a view that keeps up to 64 KiB of other frames in memory. */
  onFrame(frame: Uint8Array): void;
  /** Bytes have arrived that may not complete a frame. It tells a slow session from a silent one. */
  onProgress?(): void;
  /** It is called exactly once, and no other handler is called after it. */
  onClose(reason: CloseReason): void;
}

export interface Session {
  readonly remoteAddress: string;
  /** The bytes that `send` has accepted and that have not left yet. Senders use it to bound their output. */
  readonly bufferedBytes: number;
  /**
   * The largest frame that is accepted; a larger one ends the session as soon as its length is known. The limit starts low,
   * so that an unauthenticated sender cannot make us buffer much. Raise it once the other side has proved who it is.
   */
  frameBytesMax: number;
  /** Set it if `onFrame` keeps no part of a frame. The session may then use the same memory for the next one. */
  lendsFrames?: boolean;
  /**
   * Sends the chunks as one frame. They must not be changed afterwards. A closed session ignores the call.
   * @param next promises a call of `flush`, so that none need be scheduled
   */
  send(chunks: readonly Uint8Array[], next?: 'flush'): void;
  /** Writes what was sent now instead of at the end of the turn. It helps a caller that has more work to do in this turn. */
  flush(): void;
  /** Frames that were sent before are still delivered if the other end reads them. */
  close(): void;
}

export interface Listener {
  /** Accepted sessions stay open. If `ready` has not been called yet, it never is. */
  close(): void;
}

/** Larger frames are refused. The limit is above the largest snapshot chunk or batch of entries, and still safe for memory. */
export const MAX_FRAME_BYTES: number = 64 * 1024 * 1024;

/** The frame limit for a sender that has not proved who it is. Handshake frames are far smaller. */
export const UNAUTHENTICATED_FRAME_BYTES_MAX: number = 64 * 1024;

export interface Network {
  /**
   * @param address `host:port`, `[ipv6]:port` or `unix:/path`, after `tls:` for TLS; a name is bound on all of its addresses
   * @param accept gives the handlers of a new session
   * @param ready called once, with the cause when the address cannot be bound
   */
  listen(address: string, accept: (session: Session) => SessionHandlers, ready: (error: Error | undefined) => void): Listener;
  /** A failed attempt is a session that closes. */
  connect(address: string, handlers: SessionHandlers): Session;
}
