// A backlog counts the bytes of responses that wait for their clients to read. Clients may ask for many large responses and read
// none, so the bytes are bounded for each connection and for the whole server. Beyond the bound, a response that cannot leave at
// once is replaced by an error. A stream then ends as Unavailable, and its client resumes where it was.
import { type Failure, Status } from '../server.js';

/** This holds somewhat more than two responses of a million small keys each. */
const SERVER_BYTES_MAX = 1024 * 1024 * 1024;

/** A connection can always use this part of its limit (a megabyte), whatever the others hold. */
const SHARE = 1 / 512;

export const UNREAD: Failure = {
  code: Status.resourceExhausted,
  message: 'grpc: the server holds too many answers that were not read: read them, or ask for less at a time',
};

export class Backlog {
  readonly #bytesMax: number;
  readonly #server: Backlog | undefined;
  #bytes = 0;
  /** Whether any bytes have left since the last call of `isStalled`. */
  #progressed = false;

  /** @param server the backlog of the whole server, if this is a connection's */
  private constructor(bytesMax: number, server: Backlog | undefined) {
    this.#bytesMax = bytesMax;
    this.#server = server;
  }

  static ofServer(bytesMax: number = SERVER_BYTES_MAX): Backlog {
    return new Backlog(bytesMax, undefined);
  }

  static ofShare(memoryShare: number = 1): Backlog {
    return Backlog.ofServer(SERVER_BYTES_MAX * memoryShare);
  }

  ofConnection(): Backlog {
    return new Backlog(this.#bytesMax / 2, this);
  }

  get bytes(): number {
    return this.#bytes;
  }

  /** Returns undefined if a response of this size may wait. The first always may, because its client may already be reading. */
  refusal(bytes: number): Failure | undefined {
    if (this.#server !== undefined && this.#bytes + bytes <= this.#bytesMax * SHARE) return undefined;
    const fits = this.#bytes === 0 || this.#bytes + bytes <= this.#bytesMax;
    return fits ? this.#server?.refusal(bytes) : UNREAD;
  }

  /** @param bytes negative when they have left */
  add(bytes: number): void {
    this.#bytes += bytes;
    this.#progressed ||= bytes < 0;
    this.#server?.add(bytes);
  }

  /** A part of a response has left, although the whole is still held. */
  noteProgress(): void {
    this.#progressed = true;
  }

  /** Whether bytes wait and none has left since the last call. */
  isStalled(): boolean {
    const stands = this.#bytes > 0 && !this.#progressed;
    this.#progressed = false;
    return stands;
  }

  /**
   * Chooses the clients to disconnect so that others can be served, and is called periodically. While more than half of the
   * limit is used, it picks clients that read nothing, the largest backlog first.
   */
  stalledClients<Client extends { readonly backlog: Backlog }>(clients: Iterable<Client>): readonly Client[] {
    const idle = Array.from(clients).filter(({ backlog }) => backlog.isStalled());
    idle.sort((left, right) => right.backlog.bytes - left.backlog.bytes);
    let excess = this.#bytes - this.#bytesMax / 2;
    return idle.filter(({ backlog }) => {
      const goes = excess > 0;
      excess -= backlog.bytes;
      return goes;
    });
  }
}
