// Whole members on simulated machines, driven from outside in virtual time: start, call the API in its real bytes, break
// things, look. The same seed gives the same run.

import { challengeIn, concatBytes, currentSecret, utf8Encode } from '@reknit/base';
import type { SnapshotContent } from '@reknit/etcd-snapshot';
import type { CallContext, Failure, HttpResponse, Services } from '@reknit/grpc';
import { type LoadOutcome, type MemoryPagesHome, memoryPagesHome } from '@reknit/mvcc';
import type { Logger, Runtime } from '@reknit/runtime';
import { createWorld, type Machine, type World, type WorldOptions } from '@reknit/runtime/simulated';
import {
  carryOutRecovery,
  type Group,
  httpHandler,
  joinCluster,
  type KeyspaceName,
  loadSnapshot,
  MEMBER_DEFAULTS,
  type MemberOptions,
  mayHeal,
  memberKey,
  mustJoin,
  type ProtocolName,
  prepareDirectory,
  type RestoredRecord,
  StartError,
  StoreMember,
  servicesOf,
  simulatedPasswords,
  writeRestoredRecord,
} from '../../src/index.js';
import { pathOf, type RequestOf, requestOf } from './messages.js';
import { AS_AGENT, proofOver } from './proofs.js';

export { memberKey };

export const SECRET = utf8Encode('the secret of the tests');

const ignore = (): void => undefined;
/** A test adds `applied`, and whatever else it observes. */
export const IDLE_OBSERVER = {
  started: ignore,
  installed: ignore,
  leads: ignore,
  serves: ignore,
  stores: ignore,
  decided: ignore,
};

export interface LogLine {
  readonly level: string;
  readonly message: string;
  readonly fields: Readonly<Record<string, unknown>>;
}

/** What became of a call: nothing yet, a response, or a failure. */
export class Answer {
  response: Uint8Array | undefined;
  failure: Failure | undefined;
  /** How often it was answered: more than once is a defect of the server. */
  count = 0;

  get settled(): boolean {
    return this.count > 0;
  }
}

export interface CallOptions {
  readonly metadata?: Readonly<Record<string, string>>;
  /** The client goes away when it turns false. */
  readonly open?: () => boolean;
  readonly peer?: string;
  /** The name in the client's certificate. */
  readonly commonName?: string;
  /** Of another listener. */
  readonly services?: Services;
}

/** With these the others no longer speak to it. */
const ENDS: ReadonlySet<string> = new Set(['member-removed', 'lost-write', 'unsafe-recovery']);

/** As in a real process, all calls to a member share its services, and with them their queues and limits. */
const SERVICES = new WeakMap<StoreMember, Services>();

export class TestMember {
  readonly name: string;
  readonly machine: Machine;
  /** Reasons why the process ended by itself or could not start. */
  readonly failures: string[] = [];
  readonly lines: LogLine[] = [];
  ready = false;
  /** The last reason of a self-healing member that has no store open. */
  waitsFor = '';
  #options: MemberOptions;
  #homes = new Map<string, MemoryPagesHome>();
  #life: { readonly runtime: Runtime; readonly member: StoreMember } | undefined;
  /** Of the process that runs, or is about to. */
  #runtime: Runtime | undefined;

  constructor(machine: Machine, options: Partial<MemberOptions> & Pick<MemberOptions, 'initialCluster'>) {
    this.name = machine.name;
    this.machine = machine;
    this.#options = {
      ...MEMBER_DEFAULTS,
      name: this.name,
      dataDirectory: '/data',
      secret: SECRET,
      listenPeers: [`${this.name}:2380`],
      advertiseClientUrls: [`http://${this.name}:2379`],
      segmentBytes: 256 * 1024,
      pagesHome: (keyspace, directory) => {
        if (keyspace.startsWith('replica-')) this.#runtime?.disk.makeDirectory(directory);
        return this.#home(keyspace);
      },
      forgetPages: (name) => void this.#homes.delete(name),
      ...options,
    };
  }

  get member(): StoreMember {
    if (this.#life === undefined) throw new Error(`${this.name} is down`);
    return this.#life.member;
  }

  /** The group of the keyspace `default`. */
  get group(): Group {
    return this.member.group('default')!;
  }

  /** The alarms that the member reports to its agent. */
  get signals(): readonly { readonly alarm: string; readonly detail: string }[] {
    return JSON.parse(String(this.get('/reknit/vitals').response!.body)).store;
  }

  /** The names of the stored states. */
  get states(): readonly string[] {
    return [...this.#homes.keys()];
  }

  get up(): boolean {
    return this.#life !== undefined;
  }

  start(change: Partial<MemberOptions> = {}, failure?: StartError): this {
    this.#options = { ...this.#options, ...change };
    this.ready = false;
    const log: Logger = { log: (level, message, fields = {}) => void this.lines.push({ level, message, fields }) };
    const runtime = this.machine.boot({
      log,
      onFatal: (reason, cause) => void this.failures.push(`${reason}: ${String(cause)}`),
      onEnd: () => {
        this.#life = undefined;
        this.#runtime = undefined;
        for (const home of this.#homes.values()) home.crash((writes) => writes.length);
      },
    });
    this.#runtime = runtime;
    if (this.#options.selfHeals) this.#prepare(runtime, failure);
    else
      carryOutRecovery(runtime, this.#options, (error) =>
        error === undefined ? this.#joinOrCreate(runtime) : this.#fail(error),
      );
    return this;
  }

  restart(change: Partial<MemberOptions> = {}): this {
    this.machine.kill();
    return this.start(change);
  }

  #prepare(runtime: Runtime, failure: StartError | undefined): void {
    this.waitsFor = '';
    prepareDirectory(runtime, this.#options, {
      members: this.#options.initialCluster,
      failure,
      waiting: (why) => void (this.waitsFor = why),
      done: (outcome) => {
        if (outcome instanceof StartError) return this.#fail(outcome.message);
        const { leavesQuarantine = false } = outcome;
        if (this.waitsFor !== '' && !leavesQuarantine) this.#homes = new Map();
        this.#create(runtime, { leavesQuarantine });
      },
    });
  }

  #joinOrCreate(runtime: Runtime): void {
    if (!mustJoin(runtime, this.#options)) this.#create(runtime);
    else joinCluster(runtime, this.#options, (error) => (error === undefined ? this.#create(runtime) : this.#fail(error)));
  }

  /** Fills the data directory of a member that has not started, as `reknit restore` does. */
  restore(content: SnapshotContent, record: RestoredRecord, done: (outcome: LoadOutcome) => void): void {
    const runtime = this.machine.boot({ log: { log: () => undefined }, onFatal: () => undefined });
    this.#runtime = runtime;
    runtime.disk.makeDirectory(this.#options.dataDirectory);
    loadSnapshot(this.#options, content, (outcome) => {
      writeRestoredRecord(runtime.disk, this.#options.dataDirectory, record);
      this.machine.kill();
      done(outcome);
    });
  }

  /** A new, empty disk under the same name. */
  wipe(): void {
    this.#homes = new Map();
    this.#options = { ...this.#options, dataDirectory: `${this.#options.dataDirectory}-again` };
  }

  /** Takes a snapshot of the volume. The returned function cuts the power, and makes the volume go back to it. */
  takeSnapshot(): () => void {
    const [options, homes] = [this.#options, new Map(this.#homes)];
    const restores = [this.machine.disk.takeSnapshot(), ...[...homes.values()].map((home) => home.takeSnapshot())];
    return () => {
      this.machine.crash();
      for (const restore of restores) restore();
      [this.#options, this.#homes] = [options, homes];
    };
  }

  /** Starts a call of etcd's API, and lets no time pass. */
  begin<Method extends string>(method: Method, request: RequestOf<Method>, options: CallOptions = {}): Answer {
    return this.call(pathOf(method), requestOf(method, request), options);
  }

  call(path: string, request: Uint8Array, options: CallOptions = {}): Answer {
    const answer = this.#callOnce(path, request, options);
    const challenge = options.metadata === AS_AGENT ? challengeIn(answer.failure?.message ?? '') : undefined;
    if (challenge === undefined) return answer;
    const proof = proofOver(challenge, currentSecret(this.#options.secret), `_system ${path}`);
    return this.#callOnce(path, request, { ...options, metadata: { ...AS_AGENT, ...proof } });
  }

  #callOnce(path: string, request: Uint8Array, options: CallOptions): Answer {
    const answer = new Answer();
    const method = (options.services ?? SERVICES.get(this.member))?.get(path);
    if (method?.kind !== 'unary') throw new Error(`no unary method ${path}`);
    method.handle(request, contextOf(options), {
      ok: (first, more = []) => {
        answer.count++;
        answer.response = concatBytes([first, ...more]);
      },
      fail: (failure) => {
        answer.count++;
        answer.failure = failure;
      },
    });
    return answer;
  }

  get(path: string, metrics: () => Promise<{ contentType: string; text: string }> = noMetrics): { response?: HttpResponse } {
    const answer: { response?: HttpResponse } = {};
    httpHandler(this.member, metrics)({ method: 'GET', path, headers: {}, body: new Uint8Array(0) }, (response) => {
      answer.response = response;
    });
    return answer;
  }

  /** As a disk that rots: this text, in every stored record that holds it. */
  changeStored(keyspace: string, text: string): void {
    const view = this.#home(keyspace).openCurrent().view();
    for (const [, record] of view.range('records', {})) {
      const at = Buffer.from(record).indexOf(text);
      if (at >= 0) record[at]! ^= 1;
    }
    view.close();
  }

  /** As a disk that changes what the state says of itself: nobody can open it any more. */
  spoilState(keyspace: string): void {
    const view = this.#home(keyspace).openCurrent().view();
    for (const [, row] of view.range('meta', {})) row[3]! ^= 1;
    view.close();
  }

  post(path: string, body: unknown, headers: Readonly<Record<string, string>> = {}): HttpResponse {
    const answers: HttpResponse[] = [];
    const request = { method: 'POST', path, headers, body: utf8Encode(JSON.stringify(body)) };
    httpHandler(this.member, noMetrics)(request, (response) => void answers.push(response));
    return answers[0]!;
  }

  #create(runtime: Runtime, change: Partial<MemberOptions> = {}): void {
    try {
      const member = new StoreMember(
        runtime,
        { passwords: simulatedPasswords(runtime.clock), ...this.#options, ...change },
        {
          ready: () => {
            this.ready = true;
          },
          // The host ends the process; most tests look at what a member that cannot go on still does.
          failed: (error) =>
            ENDS.has(error.code) || this.#options.selfHeals ? this.#fail(error) : void this.failures.push(error.message),
        },
      );
      this.#life = { runtime, member };
      // The services also take the calls that peers relay.
      SERVICES.set(member, servicesOf(member));
      member.start((error) => error !== undefined && this.failures.push(error.message));
    } catch (error) {
      this.#fail(error);
    }
  }

  /** As a process that ends with this error. */
  #fail(error: unknown): void {
    this.failures.push(error instanceof Error ? error.message : String(error));
    this.machine.kill();
    if (this.#options.selfHeals && error instanceof StartError && mayHeal(error)) this.start({}, error);
  }

  #home(keyspace: string): MemoryPagesHome {
    const known = this.#homes.get(keyspace);
    if (known !== undefined) return known;
    const home = memoryPagesHome({ schedule: (run) => void this.#runtime?.clock.after(2, run) });
    this.#homes.set(keyspace, home);
    return home;
  }
}

export class TestCluster {
  /** Of clusters that are told nothing else; undefined: the default. */
  static protocol: ProtocolName | undefined = undefined;

  readonly world: World;
  readonly members: TestMember[];

  constructor(size: number, options: Partial<MemberOptions> = {}, world: Partial<WorldOptions> = {}) {
    this.world = createWorld({ seed: 1, ...world });
    const names = Array.from({ length: size }, (_, at) => `n${at + 1}`);
    const initialCluster = names.map((name) => ({ name, peerUrls: [`http://${name}:2380`] }));
    const { protocol } = TestCluster;
    const shared = { initialCluster, ...(protocol === undefined ? {} : { protocol }), ...options };
    this.members = names.map((name) => new TestMember(this.world.machine(name), shared));
  }

  /** A member that joins, once it was announced; not started yet. */
  newcomer(name: string, options: Partial<MemberOptions> = {}): TestMember {
    const initialCluster = [...this.members.map((member) => member.name), name].map((each) => ({
      name: each,
      peerUrls: [`http://${each}:2380`],
    }));
    const joining = { initialCluster, initialClusterState: 'existing', ...options } as const;
    const member = new TestMember(this.world.machine(name), joining);
    this.members.push(member);
    return member;
  }

  /** All up and ready. */
  started(): this {
    for (const member of this.members) member.start();
    this.until(() => this.members.every((member) => member.ready), 'all members are ready');
    return this;
  }

  /** Starts the member, and waits until it is ready. */
  bringUp(member: TestMember): TestMember {
    member.start();
    this.until(() => member.ready, `${member.name} is ready`);
    return member;
  }

  /** Kills the member, and brings it up again. */
  bounce(member: TestMember): void {
    member.machine.kill();
    this.bringUp(member);
  }

  others(member: TestMember): TestMember[] {
    return this.members.filter((each) => each !== member);
  }

  isolate(member: TestMember, direction: 'both' | 'a-to-b' = 'both'): void {
    for (const { name } of this.others(member)) this.world.cut(member.name, name, { direction });
  }

  /** Virtual time passes until it holds. */
  until(condition: () => boolean, what: string, within = 20_000): void {
    const end = this.world.now + within;
    while (!condition()) {
      if (this.world.now >= end) throw new Error(`not within ${within} ms: ${what}; ${this.#failures()}`);
      this.world.run(this.world.now + 1);
    }
  }

  run(milliseconds: number): void {
    this.world.run(this.world.now + milliseconds);
  }

  settle(answer: Answer, within = 20_000): Answer {
    this.until(() => answer.settled, 'a call is answered', within);
    return answer;
  }

  leader(keyspace: KeyspaceName = 'default'): TestMember {
    const found = this.members.find((each) => each.up && each.member.group(keyspace)?.status.role === 'leader');
    if (found === undefined) throw new Error('no leader');
    return found;
  }

  leads(name: string, keyspace: KeyspaceName): boolean {
    return this.members.some((each) => each.name === name && each.up && each.member.group(keyspace)?.status.role === 'leader');
  }

  follower(keyspace: KeyspaceName = 'default'): TestMember {
    const found = this.members.find((each) => each.up && each.member.group(keyspace)?.status.role === 'follower');
    if (found === undefined) throw new Error('no follower');
    return found;
  }

  #failures(): string {
    return this.members.map(({ name, failures }) => `${name}: ${failures.join(', ')}`).join('; ');
  }
}

const contextOf = ({ metadata = {}, open = () => true, peer = 'test', commonName }: CallOptions): CallContext => ({
  metadata: (name) => metadata[name],
  authority: '',
  timeout: undefined,
  peer,
  commonName,
  get open() {
    return open();
  },
  onCancel: () => undefined,
});

const noMetrics = (): Promise<never> => Promise.reject(new Error('no metrics here'));
