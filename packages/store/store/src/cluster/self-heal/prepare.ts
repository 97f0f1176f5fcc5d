// Makes the directory of a self-healing member fit to be opened. A directory with usable data is left alone. Otherwise the member listens
// for its peers without a store, asks all of them in rounds, and does what decide.ts makes of the answers. Its data stay in place until
// the cluster has admitted their successor, so it can be stopped at any moment.
import { backOffMs, FLOOR_LEVEL, MalformedBytesError, type Millis, toHex } from '@reknit/base';
import { addressOfUrl, DiskError, type Runtime, type Session, type Timer } from '@reknit/runtime';
import type { MemberOptions } from '../../options.js';
import { whyDuplicate } from '../../peers/duplicates.js';
import { PeerLinks } from '../../peers/peer-links.js';
import { finishSwap, stagingOf } from '../../restore/swap.js';
import { StartError } from '../../start-error.js';
import { refuseForeign, unusable } from '../../storage/data-directory.js';
import { carryOutRecovery } from '../../unsafe-recovery/carry-out.js';
import { decodeAdmission } from '../admission.js';
import { type Cluster, type ClusterMember, deriveCluster, findSelf, type InitialMember } from '../identity.js';
import { type Answer, type Application, askToJoin, storeAdmission } from '../join.js';
import { firstStep, heardFrom, nextStep, withBranch } from './decide.js';
import {
  type Contents,
  forgetUnused,
  keepAsFork,
  liftQuarantine,
  readContents,
  setAside,
  stageSuccessor,
  swapUnused,
} from './directory.js';
import { type AskedPeer, heardIn, inquiryOf } from './inquiry.js';
import { encodeClaim, encodeReport, NO_REPORT } from './messages.js';

/** Only peers or a person can end the wait, so it has no end. The member is not ready meanwhile, and says why. */
const BETWEEN_ROUNDS = { first: 100, max: 2000 };
/** A member without configured peers listens this long before it founds, in case members that joined later dial it. */
const LONE_FOUNDER_WAIT: Millis = 3000;
/** The check before a founding may list a bucket, which costs money. */
const BETWEEN_FOUNDING_CHECKS: Millis = 10_000;

export interface Healing {
  /** The members that are configured now, whatever the directory remembers. */
  readonly members: readonly InitialMember[];
  /** What ended the last attempt; `mayHeal` holds for it. */
  readonly failure?: StartError | undefined;
  /** It is asked when all members are empty, and answers with a reason if they must found no cluster. */
  readonly checkFounding?: ((done: (whyNot: string | undefined) => void) => void) | undefined;
  /** It is called when the member listens, and after each round. */
  waiting(why: string): void;
  /** It is called once, with the options for the member. */
  done(outcome: MemberOptions | StartError): void;
}

/** The caller holds the directory. Returns a function that gives up without calling `done`. */
export function prepareDirectory(runtime: Runtime, options: MemberOptions, healing: Healing): () => void {
  const preparation = new Preparation(runtime, options, healing);
  preparation.begin();
  return () => preparation.close();
}

const ignore = (): void => undefined;

class Preparation {
  readonly #runtime: Runtime;
  readonly #options: MemberOptions;
  readonly #healing: Healing;
  readonly #cluster: Cluster;
  readonly #self: ClusterMember;
  readonly #bootId: string;
  readonly #sessions = new Set<Session>();
  readonly #logged = new Set<string>();
  #contents: Contents = { identity: undefined, genesis: undefined, held: undefined };
  #clusterExists: boolean;
  #links: PeerLinks | undefined;
  #timer: Timer | undefined;
  #successor: string | undefined;
  /** A peer has lost writes too. The majority may then lack some that this directory holds. */
  #sharesLoss = false;
  #rounds = 0;
  #closed = false;

  constructor(runtime: Runtime, options: MemberOptions, healing: Healing) {
    this.#runtime = runtime;
    this.#options = options;
    this.#healing = healing;
    this.#cluster = deriveCluster(healing.members, options.token);
    this.#self = findSelf(this.#cluster, options.name);
    this.#bootId = toHex(runtime.random.bytes(8));
    this.#clusterExists = options.initialClusterState === 'existing';
  }

  begin(): void {
    const [{ disk }, path, { failure, members }] = [this.#runtime, this.#options.dataDirectory, this.#healing];
    this.#step(() => {
      disk.makeDirectory(path);
      finishSwap(disk, path);
      this.#contents = readContents(disk, path);
      const step = firstStep(this.#contents, failure, members.length - 1);
      if (step !== 'ask') return step === 'resume' ? this.#resume() : failure;
      if (this.#contents.held === undefined && !disk.exists(`${path}/identity.json`)) refuseForeign(disk, path);
      return void this.#listen();
    });
  }

  close(): void {
    this.#closed = true;
    this.#timer?.cancel();
    this.#links?.close();
    for (const session of this.#sessions) session.close();
  }

  /** @param step returns the outcome, or undefined if the preparation goes on */
  #step(step: () => MemberOptions | StartError | undefined): void {
    if (this.#closed) return;
    let outcome: MemberOptions | StartError | undefined;
    try {
      outcome = step();
    } catch (error) {
      if (error instanceof DiskError) outcome = unusable(this.#runtime.disk, this.#options.dataDirectory, error);
      else if (error instanceof StartError) outcome = error;
      else if (error instanceof MalformedBytesError) this.#wait(error.message);
      else throw error;
    }
    if (outcome === undefined) return;
    this.close();
    this.#healing.done(outcome);
  }

  /**
   * Data that record another address than the flags have moved, or are a copy. A copy would dial the original's peers, so it opens no
   * store. It stays out even if the original stops, because it lacks what that has acknowledged since.
   */
  #resume(): MemberOptions | undefined {
    const [options, { name, peerUrls }] = [this.#options, this.#self];
    if (this.#healing.failure?.code === 'unsafe-recovery')
      return void carryOutRecovery(this.#runtime, options, (error) => this.#step(() => error ?? options));
    const [recorded] = this.#contents.peerUrls ?? options.initialCluster.find((each) => each.name === name)?.peerUrls ?? [];
    const incarnation = this.#contents.identity?.incarnation;
    if (recorded === undefined || incarnation === undefined || peerUrls.includes(recorded)) return options;
    return void this.#ask(addressOfUrl(recorded), { ...inquiryOf(name), incarnation, peerUrls }, (answer) =>
      answer.kind === 'lost' || answer.sender.incarnation !== incarnation
        ? options
        : this.#waitForGood(whyDuplicate(name, recorded)),
    );
  }

  /** It knows no peer, so it accepts only the sessions of applicants. */
  #listen(): void {
    const { secret, listenPeers, name } = this.#options;
    const isAlone = this.#cluster.members.length === 1;
    const own = {
      clusterId: this.#cluster.id,
      self: this.#self.nodeId,
      incarnation: this.#contents.identity?.incarnation ?? 'none',
    };
    const directory = {
      ...own,
      bootId: this.#bootId,
      secret,
      // It knows no peer, so it welcomes none.
      level: FLOOR_LEVEL,
      levelForPeers: () => FLOOR_LEVEL,
      knows: () => false,
      objection: () => undefined,
      news: () => undefined,
    };
    this.#links = new PeerLinks(this.#runtime, directory, {
      ...{ onFrame: ignore, onPart: ignore, onUp: ignore, onLost: ignore, onNews: ignore },
      onRefused: (peer) => {
        this.#clusterExists ||= !this.#cluster.members.some(({ nodeId }) => nodeId === peer);
      },
      onApplicant: ({ inquires }, answer) => {
        const { held, genesis, outAs } = this.#contents;
        if (inquires && !this.#closed)
          answer({ kind: 'report', report: encodeReport({ ...NO_REPORT, isEmpty: held === undefined, genesis, outAs }) });
        else answer({ kind: 'refused', reason: 'not-ready', detail: `${name} cannot use its own data` });
      },
    });
    this.#links.listen(listenPeers, (error) => {
      if (error !== undefined) return this.#step(() => error);
      this.#timer = this.#runtime.clock.after(isAlone ? LONE_FOUNDER_WAIT : 0, () => this.#askAll());
      this.#healing.waiting('asking the other members');
    });
  }

  /** The member asks its own address too, which shows whether peers would find it there. */
  #askAll(): void {
    const { members } = this.#cluster;
    const asked: AskedPeer[] = [];
    for (const { name, nodeId, peerUrls } of members) {
      const address = addressOfUrl(peerUrls[0]!);
      this.#ask(address, inquiryOf(this.#self.name), (answer) => {
        if (asked.push({ name, nodeId, address, answer: heardIn(answer) }) < members.length) return undefined;
        return this.#decide(asked.sort((left, right) => (left.name < right.name ? -1 : 1)));
      });
    }
  }

  #decide(asked: readonly AskedPeer[]): MemberOptions | undefined {
    const [{ disk }, path, { checkFounding }] = [this.#runtime, this.#options.dataDirectory, this.#healing];
    const peers = asked.filter(({ name }) => name !== this.#self.name);
    this.#contents = withBranch(this.#contents, peers);
    this.#sharesLoss ||= heardFrom(peers).some(({ outAs, hasReturned }) => outAs === 'quarantined' || hasReturned === true);
    const step = nextStep({ contents: this.#contents, clusterId: this.#cluster.id, peers, clusterExists: this.#clusterExists });
    switch (step.kind) {
      case 'wait':
        return this.#wait(step.why);
      case 'resume':
        return this.#options;
      case 'return':
        liftQuarantine(disk, path);
        this.#runtime.log.log('warn', 'this member has lost writes, but returns, because a keyspace has no majority without it');
        return { ...this.#options, leavesQuarantine: true };
      case 'apply':
        return this.#apply(step.at[this.#rounds % step.at.length]!, asked);
      case 'drop-genesis':
        disk.remove(`${path}/genesis.json`);
        disk.syncDirectory(path);
        this.#contents = readContents(disk, path);
        return this.#wait('a founder has changed during the first start, so that begins again');
      case 'found':
        if (checkFounding === undefined) return this.#found();
        return void checkFounding((whyNot) =>
          this.#step(() => (whyNot === undefined ? this.#found() : this.#wait(whyNot, BETWEEN_FOUNDING_CHECKS))),
        );
    }
  }

  #found(): MemberOptions {
    const [{ disk, log }, path] = [this.#runtime, this.#options.dataDirectory];
    if (disk.exists(`${path}/identity.json`) && this.#contents.identity?.clusterId !== this.#cluster.id.toString(16))
      forgetUnused(disk, path);
    log.log('info', 'all members are empty, so they found the cluster');
    return { ...this.#options, initialCluster: this.#healing.members };
  }

  #apply(peer: AskedPeer, asked: readonly AskedPeer[]): undefined {
    const { name, peerUrls } = this.#self;
    const ownsAddress = heardFrom(asked.filter((each) => each.name === name))[0]?.bootId === this.#bootId;
    const isGone = ownsAddress && !heardFrom(asked).some(({ living }) => living.includes(name));
    const purpose = encodeClaim({ held: this.#contents.held, predecessor: isGone ? 'gone' : 'unknown' });
    this.#successor ??= stageSuccessor(this.#runtime, this.#options.dataDirectory);
    this.#ask(peer.address, { name, peerUrls: peerUrls.toSorted(), incarnation: this.#successor, purpose }, (answer) =>
      answer.kind === 'admitted' ? this.#enter(answer.admission) : this.#wait(`not admitted by ${peer.name}: ${whyOf(answer)}`),
    );
  }

  #enter(admission: Uint8Array): MemberOptions | undefined {
    const [{ disk, log }, path] = [this.#runtime, this.#options.dataDirectory];
    const { vouchedShards: shards, ...joined } = decodeAdmission(admission);
    storeAdmission(disk, stagingOf(path).entries, joined);
    if (this.#contents.outAs === 'quarantined' && this.#sharesLoss) keepAsFork(disk, path, joined.genesis.branch);
    if (this.#contents.held === undefined) swapUnused(disk, path);
    else if (shards === undefined) return this.#wait('the member that has admitted this one has not vouched for its data');
    else setAside(this.#runtime, path, joined.incarnation, { branch: joined.genesis.branch, shards });
    log.log('info', 'admitted as a new member, which fetches its data from the others', { memberId: joined.memberId });
    return { ...this.#options, initialCluster: this.#healing.members };
  }

  #ask(address: string, application: Application, then: (answer: Answer) => MemberOptions | undefined): void {
    const session = askToJoin(this.#runtime, this.#options.secret, address, application, (answer) => {
      this.#sessions.delete(session);
      this.#step(() => then(answer));
    });
    this.#sessions.add(session);
  }

  #wait(why: string, pause?: Millis): undefined {
    this.#timer = this.#runtime.clock.after(pause ?? backOffMs(BETWEEN_ROUNDS, this.#rounds++), () => this.#askAll());
    this.#tell(why);
  }

  /** The timer keeps the process alive, and lets the host warn of a long wait. */
  #waitForGood(why: string): undefined {
    this.#timer = this.#runtime.clock.after(BETWEEN_ROUNDS.max, () => this.#waitForGood(why));
    this.#tell(why);
  }

  #tell(why: string): void {
    const { log } = this.#runtime;
    if (!this.#logged.has(why)) log.log('warn', 'waiting to take part in the cluster', { why });
    this.#logged.add(why);
    this.#healing.waiting(why);
  }
}

const whyOf = (answer: Answer): string =>
  answer.kind === 'lost' ? answer.why : answer.kind === 'refused' ? answer.detail : 'no answer';
