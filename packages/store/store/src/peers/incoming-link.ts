// One accepted session: greeted first, then a stream of frames from one peer. What arrives before the greeting is over
// and is not part of it ends the session. Receipts tell the dialer that its bytes arrive (see outgoing-link.ts).
import { MalformedBytesError, type Millis } from '@reknit/base';
import type { NodeId } from '@reknit/consensus';
import { type CloseReason, MAX_FRAME_BYTES, type Runtime, type Session, type SessionHandlers, type Timer } from '@reknit/runtime';
import { type Claim, decodeClaim } from '../cluster/self-heal/messages.js';
import { PEER_PROTOCOL_VERSION } from './frames.js';
import {
  BY_NAME,
  decodeHandshake,
  encodeHandshake,
  type HandshakeFrame,
  INQUIRY,
  type Introduction,
  isProvenBy,
  type News,
  NO_CLUSTER,
  NONCE_BYTES,
  prove,
  type RefusalReason,
} from './handshake.js';
import { judge, type PeerDirectory } from './peer-directory.js';

/** A new member, which has proved that it knows the secret. */
export interface Applicant {
  readonly name: string;
  readonly peerUrls: readonly string[];
  readonly incarnation: string;
  /** It asks to be added, in the place of any member of its name. */
  readonly byName: boolean;
  /** It only asks what this member holds. */
  readonly inquires: boolean;
  /** A self-healing member applies with one. */
  readonly claim: Claim | undefined;
}

export type AdmissionAnswer = Extract<HandshakeFrame, { readonly kind: 'admitted' | 'refused' | 'report' }>;

export interface IncomingHandlers {
  onApplicant(applicant: Applicant, answer: (answer: AdmissionAnswer) => void): void;
  /** The sender is unknown here, but has proved that it knows the secret. */
  onNews(news: News): void;
  /** That peer has proved that it knows the secret, and does not take this member for who it says it is. */
  onObjection(peer: NodeId, reason: RefusalReason, detail: string): void;
  /** Tells whether that process is the peer itself. An `undecided` one is disconnected, and dials again. */
  screen(peer: NodeId, bootId: string, from: string): 'peer' | 'undecided' | { readonly duplicate: string };
  onOpen(link: IncomingLink, peer: NodeId): void;
  /** A part of a frame has arrived. */
  onProgress(link: IncomingLink, peer: NodeId): void;
  onFrame(link: IncomingLink, peer: NodeId, frame: Uint8Array): void;
  /** This is called only after `onOpen`. */
  onClose(link: IncomingLink, peer: NodeId, reason: CloseReason): void;
}

/** A stranger that connects and says nothing is ended after this. */
const GREETING_TIMEOUT: Millis = 5000;
/** The shortest time between two receipts. The dialer waits twice as long for one. */
export const RECEIPT_EVERY: Millis = 250;
const RECEIPT = encodeHandshake({ kind: 'receipt' });

interface Challenged {
  readonly kind: 'challenged';
  readonly hello: Introduction;
  readonly challenge: Introduction;
}

type State =
  | { readonly kind: 'expecting-hello' }
  | Challenged
  /** It knows the secret, and this member does not know it. */
  | { readonly kind: 'stranger' }
  | { readonly kind: 'open'; readonly peer: NodeId; readonly bootId: string };

export class IncomingLink implements SessionHandlers {
  readonly #session: Session;
  readonly #runtime: Runtime;
  readonly #directory: PeerDirectory;
  readonly #handlers: IncomingHandlers;
  readonly #greetingTimer: Timer;
  #state: State = { kind: 'expecting-hello' };
  #isForCopies = false;
  #owesReceipt = false;
  #nextReceiptAt: Millis = Number.NEGATIVE_INFINITY;

  constructor(session: Session, runtime: Runtime, directory: PeerDirectory, handlers: IncomingHandlers) {
    this.#session = session;
    this.#runtime = runtime;
    this.#directory = directory;
    this.#handlers = handlers;
    this.#greetingTimer = runtime.clock.after(GREETING_TIMEOUT, () => session.close());
  }

  /** The session carries only the pieces of snapshots. */
  get isForCopies(): boolean {
    return this.#isForCopies;
  }

  /** The dialer's boot id, once the session is open. */
  get bootId(): string | undefined {
    return this.#state.kind === 'open' ? this.#state.bootId : undefined;
  }

  onProgress(): void {
    this.#confirm();
    if (this.#state.kind === 'open') this.#handlers.onProgress(this, this.#state.peer);
  }

  #confirm(): void {
    if (this.#state.kind !== 'open') return;
    this.#owesReceipt = true;
    this.sendDueReceipt();
  }

  /** After a stall the receipt leaves before any new session is greeted, so that the dialer keeps this one. */
  sendDueReceipt(): void {
    const now = this.#runtime.clock.now();
    if (!this.#owesReceipt || now < this.#nextReceiptAt) return;
    this.#owesReceipt = false;
    this.#nextReceiptAt = now + RECEIPT_EVERY;
    this.#session.send([RECEIPT]);
  }

  onFrame(bytes: Uint8Array): void {
    this.#confirm();
    try {
      if (this.#state.kind === 'open') this.#handlers.onFrame(this, this.#state.peer, bytes);
      else this.#greet(decodeHandshake(bytes));
    } catch (error) {
      if (!(error instanceof MalformedBytesError)) throw error;
      this.#runtime.log.log('warn', 'a peer session sent malformed bytes and is closed', {
        from: this.#session.remoteAddress,
        cause: error.message,
      });
      this.#session.close();
    }
  }

  onClose(reason: CloseReason): void {
    this.#greetingTimer.cancel();
    if (this.#state.kind === 'open') this.#handlers.onClose(this, this.#state.peer, reason);
  }

  close(): void {
    this.#session.close();
  }

  #greet(frame: HandshakeFrame | undefined): void {
    const state = this.#state;
    if ((frame?.kind === 'hello' || frame?.kind === 'copy-hello') && state.kind === 'expecting-hello') {
      this.#isForCopies = frame.kind === 'copy-hello';
      return this.#onHello(frame.version, frame.introduction);
    }
    if (frame?.kind === 'proof' && state.kind === 'challenged') return this.#onProof(state, frame);
    if (frame?.kind === 'news' && state.kind === 'stranger') this.#handlers.onNews(frame);
    if (frame?.kind === 'objection' && state.kind === 'challenged') this.#onObjection(state, frame);
    this.#session.close();
  }

  #onHello(version: number, hello: Introduction): void {
    if (version !== PEER_PROTOCOL_VERSION) {
      return this.#refuse('version', `this member speaks peer protocol ${PEER_PROTOCOL_VERSION}, not ${version}`);
    }
    const verdict = hello.clusterId === NO_CLUSTER ? undefined : judge(this.#directory, hello);
    if (verdict !== undefined) return this.#refuse(verdict.reason, verdict.detail);
    const { clusterId, self, incarnation, bootId, secret } = this.#directory;
    const nonce = this.#runtime.random.bytes(NONCE_BYTES);
    const challenge: Introduction = { clusterId, from: self, to: hello.from, incarnation, bootId, nonce };
    this.#state = { kind: 'challenged', hello, challenge };
    this.#send({ kind: 'challenge', introduction: challenge, proof: prove(secret, 'acceptor', hello, challenge) });
  }

  #onObjection({ hello, challenge }: Challenged, { reason, detail, proof }: HandshakeFrame & { kind: 'objection' }): void {
    if (hello.clusterId === NO_CLUSTER || !isProvenBy(proof, this.#directory.secret, 'dialer', hello, challenge)) return;
    this.#handlers.onObjection(hello.from as NodeId, reason, detail);
  }

  #onProof({ hello, challenge }: Challenged, { proof, level }: HandshakeFrame & { kind: 'proof' }): void {
    if (!isProvenBy(proof, this.#directory.secret, 'dialer', hello, challenge)) {
      return this.#refuse('secret', 'the proof of the cluster secret does not hold');
    }
    this.#session.frameBytesMax = MAX_FRAME_BYTES;
    if (hello.clusterId === NO_CLUSTER) return this.#onApplicant(hello);
    const peer = hello.from as NodeId;
    if (!this.#directory.knows(peer)) {
      this.#state = { kind: 'stranger' };
      return this.#refuse('unknown-member', `no member ${peer} in this cluster`);
    }
    const objection = this.#directory.objection(peer, hello.incarnation);
    if (objection !== undefined) return this.#refuse(objection.reason, objection.detail);
    if (level < this.#directory.levelForPeers())
      return this.#refuse('version', `member ${this.#directory.self} runs a newer version of Reknit; start that version here`);
    const verdict = this.#handlers.screen(peer, hello.bootId, this.#session.remoteAddress);
    if (verdict === 'undecided') return this.#session.close();
    if (verdict !== 'peer') return this.#refuse('duplicate', verdict.duplicate);
    this.#state = { kind: 'open', peer, bootId: hello.bootId };
    this.#session.lendsFrames = this.#isForCopies;
    this.#greetingTimer.cancel();
    this.#send({ kind: 'welcome', level: this.#directory.level });
    this.#handlers.onOpen(this, peer);
  }

  #onApplicant({ from: name, to, incarnation, bootId }: Introduction): void {
    const purpose = { byName: bootId === BY_NAME, inquires: bootId === INQUIRY, claim: decodeClaim(bootId) };
    this.#handlers.onApplicant({ name, peerUrls: to.split(','), incarnation, ...purpose }, (answer) => this.#send(answer));
  }

  #refuse(reason: RefusalReason, detail: string): void {
    this.#send({ kind: 'refused', reason, detail });
    this.#runtime.log.log('debug', 'refused a peer session', { from: this.#session.remoteAddress, reason, detail });
    // The dialer closes once it has read the reason; one that does not is ended by the greeting's time-out.
  }

  #send(frame: HandshakeFrame): void {
    this.#session.send([encodeHandshake(frame)]);
  }
}
