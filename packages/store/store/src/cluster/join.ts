// A new member joins a running cluster with an empty directory, its own peer URLs and the addresses of other members. It asks
// them in turn until one admits it, and stores the answer. From then on its directory is like any other.
import { type ClusterSecret, MalformedBytesError, type Millis, newestLevel } from '@reknit/base';
import type { NodeId } from '@reknit/consensus';
import { addressOfUrl, type Disk, DiskError, MAX_FRAME_BYTES, type Runtime, type Session } from '@reknit/runtime';
import type { MemberOptions } from '../options.js';
import { PEER_PROTOCOL_VERSION } from '../peers/frames.js';
import {
  BY_NAME,
  decodeHandshake,
  encodeHandshake,
  type HandshakeFrame,
  type Introduction,
  isProvenBy,
  NO_CLUSTER,
  NONCE_BYTES,
  prove,
} from '../peers/handshake.js';
import type { AdmissionAnswer, Applicant } from '../peers/incoming-link.js';
import { isRestored } from '../restore/restored-record.js';
import { shardsToAwait } from '../shards/replacement.js';
import { StartError } from '../start-error.js';
import { hasBeenUsed, hasNeverBegun, incarnationToJoin, type Joined, unusable, writeJoined } from '../storage/data-directory.js';
import { decodeAdmission } from './admission.js';

/** A member that answers nothing for so long is passed over; it may have to wait for its leader. */
const ANSWER_WITHIN: Millis = 8000;
/** The pause between two rounds through all addresses. */
const RETRY_AFTER: Millis = 500;
/** A join by name fails after this time, because an application awaits it and may log nothing. */
const BY_NAME_WITHIN: Millis = 60_000;

/** This does not end the start, because any program could listen at that address. */
const UNPROVEN = 'it does not prove that it knows the cluster secret';
const OTHER_PROTOCOL = 'it does not speak this protocol';
const OTHER_SECRET =
  'cannot join, because that member has another cluster secret: start this one with the same --secret-file as the others, or, if they have none, with their --initial-cluster-token';

/** A member must join first if its cluster state is `existing` and its directory is neither used nor restored. */
export const mustJoin = (runtime: Runtime, options: MemberOptions): boolean =>
  options.initialClusterState === 'existing' &&
  (!hasBeenUsed(runtime.disk, options.dataDirectory) ||
    (options.joinsByName === true && hasNeverBegun(runtime.disk, options.dataDirectory))) &&
  !isRestored(runtime.disk, options.dataDirectory);

/**
 * Turns an empty directory into a member's, so that a member can then be created with the same options. It keeps asking while
 * nobody answers.
 * @param done called once, with the cause if the cluster refuses
 * @returns a function that gives up without calling `done`
 */
export function joinCluster(runtime: Runtime, options: MemberOptions, done: (error: StartError | undefined) => void): () => void {
  const own = options.initialCluster.find(({ name }) => name === options.name);
  const others = options.initialCluster.filter(({ name }) => name !== options.name);
  const addresses = others.flatMap(({ peerUrls }) => peerUrls.map(addressOfUrl));
  if (own === undefined || addresses.length === 0) {
    done(nobodyToAsk(options.name));
    return () => undefined;
  }
  const byName = options.joinsByName === true;
  const cure = byName ? CURE_BY_NAME : CURE;
  const giveUpAt = byName ? runtime.clock.now() + BY_NAME_WITHIN : Number.POSITIVE_INFINITY;
  let open = true;
  let asking: Session | undefined;
  const finish = (error: StartError | undefined): void => {
    if (!open) return;
    open = false;
    asking?.close();
    done(error);
  };
  const lastCauses = new Map<string, string>();
  /** A cause is logged only when it changes, so that the warning is not buried. */
  const tell = (address: string, why: string): void => {
    if (lastCauses.get(address) === why) return;
    lastCauses.set(address, why);
    if (why === UNPROVEN) runtime.log.log('warn', OTHER_SECRET, { address });
    else runtime.log.log('info', 'not admitted yet', { address, why });
  };
  const ask = (at: number, incarnation: string): void => {
    if (!open) return;
    const address = addresses[at % addresses.length]!;
    const wait = at % addresses.length === addresses.length - 1 ? RETRY_AFTER : 0;
    const next = (why: string): void => {
      tell(address, why);
      if (runtime.clock.now() >= giveUpAt) return finish(notAdmittedInTime(lastCauses));
      runtime.clock.after(wait, () => ask(at + 1, incarnation));
    };
    const applicant = { name: options.name, peerUrls: [...own.peerUrls].sort(), incarnation, purpose: byName ? BY_NAME : '' };
    asking = askToJoin(runtime, options.secret, address, applicant, (answer) => {
      if (!open) return;
      if ('why' in answer) next(answer.why);
      else if (answer.kind === 'refused' && answer.reason === 'not-ready') next(answer.detail);
      else if (answer.kind === 'refused') finish(refused(answer.detail, cure));
      else if (answer.kind === 'report') next(OTHER_PROTOCOL);
      else finish(write(runtime, options.dataDirectory, answer.admission));
    });
  };
  try {
    ask(0, incarnationToJoin(runtime, options.dataDirectory));
  } catch (error) {
    if (error instanceof DiskError) finish(unusable(runtime.disk, options.dataDirectory, error));
    else if (error instanceof StartError) finish(error);
    else throw error;
  }
  return () => {
    open = false;
    asking?.close();
  };
}

export interface Application extends Pick<Applicant, 'name' | 'peerUrls' | 'incarnation'> {
  /** It travels in the place of a boot id. */
  readonly purpose: string;
  readonly within?: Millis;
}

export type Answer = (AdmissionAnswer & { readonly sender: Introduction }) | { readonly kind: 'lost'; readonly why: string };

/** @param answered called once */
export function askToJoin(
  runtime: Runtime,
  secret: ClusterSecret,
  address: string,
  application: Application,
  answered: (answer: Answer) => void,
): Session {
  const { name, peerUrls, incarnation, purpose, within = ANSWER_WITHIN } = application;
  const nonce = runtime.random.bytes(NONCE_BYTES);
  const hello: Introduction = {
    clusterId: NO_CLUSTER,
    from: name,
    to: peerUrls.join(),
    incarnation,
    bootId: purpose,
    nonce,
  };
  let open = true;
  /** It is set once the peer has proved that it knows the secret. */
  let sender: Introduction | undefined;
  const timer = runtime.clock.after(within, () => finish({ kind: 'lost', why: 'it does not answer' }));
  const finish = (answer: Answer): void => {
    if (!open) return;
    open = false;
    timer.cancel();
    session.close();
    answered(answer);
  };
  const onFrame = (frame: HandshakeFrame | undefined): void => {
    if (frame?.kind === 'challenge' && sender === undefined) {
      const { introduction, proof } = frame;
      if (!isProvenBy(proof, secret, 'acceptor', hello, introduction)) return finish({ kind: 'lost', why: UNPROVEN });
      sender = introduction;
      session.frameBytesMax = MAX_FRAME_BYTES;
      const own = prove(secret, 'dialer', hello, introduction);
      return session.send([encodeHandshake({ kind: 'proof', proof: own, level: newestLevel() })]);
    }
    // A refusal ends the start, so it counts only from a peer that has proved that it knows the secret.
    if (frame?.kind === 'refused') return finish(sender ? { sender, ...frame } : { kind: 'lost', why: frame.detail });
    if ((frame?.kind === 'admitted' || frame?.kind === 'report') && sender) return finish({ sender, ...frame });
    finish({ kind: 'lost', why: OTHER_PROTOCOL });
  };
  const session: Session = runtime.network.connect(address, {
    onOpen: () => session.send([encodeHandshake({ kind: 'hello', version: PEER_PROTOCOL_VERSION, introduction: hello })]),
    onFrame: (bytes) => onFrame(tryDecode(bytes)),
    onClose: (reason) => finish({ kind: 'lost', why: reason }),
  });
  return session;
}

function tryDecode(bytes: Uint8Array): HandshakeFrame | undefined {
  try {
    return decodeHandshake(bytes);
  } catch (error) {
    if (error instanceof MalformedBytesError) return undefined;
    throw error;
  }
}

/** Throws DiskError. */
export const storeAdmission = (disk: Disk, path: string, joined: Joined): void =>
  writeJoined(disk, path, joined, shardsToAwait(joined.configuration, joined.memberId as NodeId));

function write(runtime: Runtime, path: string, admission: Uint8Array): StartError | undefined {
  try {
    storeAdmission(runtime.disk, path, decodeAdmission(admission));
    return undefined;
  } catch (error) {
    if (error instanceof DiskError) return unusable(runtime.disk, path, error);
    if (error instanceof MalformedBytesError) return refused(error.message);
    throw error;
  }
}

const CURE = 'announce it with  reknit member add --peer-urls URL  and start it with an empty --data-dir and the same peer URLs';
const CURE_BY_NAME = 'give it a name and an address of its own, or remove the other member';

const refused = (detail: string, cure: string = CURE): StartError =>
  new StartError('not-admitted', `the cluster does not admit this member: ${detail}`, cure);

const notAdmittedInTime = (causes: ReadonlyMap<string, string>): StartError =>
  new StartError(
    'not-admitted',
    `no member has admitted this one within ${BY_NAME_WITHIN / 1000} s (${[...causes].map((cause) => cause.join(': ')).join('; ')})`,
    'fix that, and start it again when a majority runs; the members of a new cluster start without --join',
  );

const nobodyToAsk = (name: string): StartError =>
  new StartError(
    'not-admitted',
    `--initial-cluster names no peer that member ${name} could contact`,
    'name the members that run, and this one, in --initial-cluster',
  );
