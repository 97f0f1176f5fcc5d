// Compares the declared passwords of a database on all its hosts, and has them set if the hosts agree.
//
// No password leaves its host. Each agent answers with a slow digest under a salt that is new for each question, and sets what its own
// env files declare. The question needs no `fleet.remoteCommands`, but an order to another host does.
import { type Millis, messageOf, pollFor } from '@reknit/base';
import { say } from '@reknit/base/codes';
import type { Engine } from '@reknit/engine';
import type { ProcessComponent } from '@reknit/kinds';
import { FRESH_MS, type Peer as Instance } from '@reknit/model';
import type { Runtime } from '@reknit/runtime';
import * as v from 'valibot';
import type { AgentConfig } from '../agent-config.js';
import { AgentError } from '../agent-error.js';
import type { OwnPasswords, Question, SetOrder } from './own-passwords.js';
import { ANSWERED, type Answered, type Differing, type PasswordsReport } from './reports.js';

export interface PasswordsOrder {
  readonly component: string;
  readonly set: boolean;
  /** Goes on without the hosts that cannot say what they declare. */
  readonly force: boolean;
  readonly by: string;
}

interface Parts {
  readonly own: OwnPasswords;
  readonly gossip: AgentConfig['gossip'];
  readonly runtime: Pick<Runtime, 'clock' | 'random' | 'log'>;
  readonly engine: Pick<Engine, 'evidence'>;
  readonly components: () => readonly ProcessComponent[];
  readonly ask: (host: string, question: Question) => Promise<unknown>;
  readonly order: (host: string, order: SetOrder & { readonly by: string }) => Promise<unknown>;
}

const SALT_BYTES = 16;
/** A replica that streams has the change within milliseconds. One that is behind is reported as it is. */
const REPLICAS_WITHIN_MS: Millis = 3000;
const REPLICAS_POLL_MS: Millis = 200;

const ANSWERS = v.array(ANSWERED);

const labelOf = ({ subject, host }: Answered): string => (host === undefined ? subject : `${subject} on ${host}`);

const differingIn = (answers: readonly Answered[]): PasswordsReport['changed'] => {
  const all = answers.flatMap(({ users }) => users).filter(({ state }) => state === 'differs');
  return [...new Map(all.map(({ user, variable }) => [user, { user, variable }])).values()];
};

/** Returns the instances that declare the same passwords, group by group. */
function groupsOf(answers: readonly Answered[]): readonly (readonly Answered[])[] {
  const digests = new Set(answers.flatMap(({ digest }) => digest ?? []));
  return [...digests].map((digest) => answers.filter((each) => each.digest === digest));
}

export class Passwords {
  readonly own: OwnPasswords;
  readonly #parts: Parts;

  constructor(parts: Parts) {
    this.own = parts.own;
    this.#parts = parts;
  }

  /** @throws AgentError */
  async carryOut(order: PasswordsOrder): Promise<PasswordsReport> {
    const { component } = order;
    const instances = this.#parts.components().find(({ name }) => name === component)?.replication?.peers;
    if (instances === undefined) throw new AgentError('refused', say('command.no-database', { component }));
    const salt = Buffer.from(this.#parts.runtime.random.bytes(SALT_BYTES)).toString('hex');
    const before = await this.#survey(instances, { component, salt });
    const changed = order.set ? await this.#set(before, salt, order) : [];
    const answering = instances.filter((_, at) => before[at]!.digest !== undefined);
    const after = changed.length === 0 ? [] : await this.#settled(answering, component);
    return {
      instances: before
        .map((each) => after.find(({ subject }) => subject === each.subject) ?? each)
        .map(({ subject, host, users, failure }) => ({ subject, host, users, failure })),
      hostsAgree: groupsOf(before).length <= 1,
      changed,
      outdatedPrograms: this.own.outdatedPrograms(
        component,
        changed.map(({ user }) => user),
      ),
    };
  }

  /** Asks all hosts that report a database. One that does not answer is left out. */
  async differing(): Promise<Differing> {
    const others = (this.#parts.engine.evidence()?.hosts ?? []).filter(
      ({ isLocal, ageMs = Number.NaN, report }) => isLocal !== true && ageMs <= FRESH_MS && (report?.replicas ?? []).length > 0,
    );
    const hosts = [undefined, ...others.map(({ name }) => name)];
    const answers = (await Promise.all(hosts.map((host) => this.#answersOf(host, {}).catch(() => [])))).flat();
    return [...new Set(answers.map(({ component }) => component))]
      .map((component) => ({ component, users: differingIn(answers.filter((each) => each.component === component)) }))
      .filter(({ users }) => users.length > 0);
  }

  #isOwn(host: string | undefined): host is undefined {
    return host === undefined || host === this.#parts.gossip?.host;
  }

  async #answersOf(host: string | undefined, question: Question): Promise<readonly Answered[]> {
    return this.#isOwn(host) ? await this.own.answer(question) : v.parse(ANSWERS, await this.#parts.ask(host, question));
  }

  /** Returns one answer for each instance, in their order. */
  async #survey(
    instances: readonly Instance[],
    question: Question & { readonly component: string },
  ): Promise<readonly Answered[]> {
    const hosts = [...new Set(instances.map(({ host }) => host))];
    const replies = await Promise.all(hosts.map((host) => this.#answersOf(host, question).catch(messageOf)));
    return instances.map(({ subject, host }): Answered => {
      const reply = replies[hosts.indexOf(host)]!;
      const answer = typeof reply === 'string' ? undefined : reply.find((each) => each.subject === subject);
      const failure = typeof reply === 'string' ? reply : 'its host does not declare it';
      const { component } = question;
      return { ...(answer ?? { component, subject, users: [], isSettable: false, areTakenAtStart: false, failure }), host };
    });
  }

  async #settled(instances: readonly Instance[], component: string): Promise<readonly Answered[]> {
    const { clock } = this.#parts.runtime;
    const deadline = clock.now() + REPLICAS_WITHIN_MS;
    let answers: readonly Answered[] = [];
    const isReplicated = async (): Promise<boolean> => {
      answers = await this.#survey(instances, { component });
      return differingIn(answers.filter(({ isSettable }) => !isSettable)).length === 0;
    };
    await pollFor(isReplicated, {
      pause: () => new Promise<void>((resolve) => clock.after(REPLICAS_POLL_MS, resolve)),
      isOver: () => clock.now() > deadline,
    });
    return answers;
  }

  /** Without `fleet.remoteCommands` it sets those of this host, and the report shows what is left. */
  async #set(answers: readonly Answered[], salt: string, { component, force, by }: PasswordsOrder) {
    const { gossip, runtime, order } = this.#parts;
    const obstacle = obstacleIn(answers, force);
    if (obstacle !== undefined) throw new AgentError('refused', `no password was changed, because ${obstacle}`);
    const due = answers.filter((each) => each.isSettable && differingIn([each]).length > 0);
    const reached = due.filter(({ host }) => this.#isOwn(host) || gossip?.remoteCommands === true);
    if (reached.length === 0 && due.length > 0)
      throw new AgentError(
        'refused',
        `no password was changed, because the hosts of this fleet take no commands from each other: type this on host ${due.map(({ host }) => host).join(', ')}`,
      );
    for (const answer of reached) {
      const { subject, host, digest = '' } = answer;
      await (this.#isOwn(host) ? this.own.set({ subject, salt, digest }) : order(host, { subject, salt, digest, by }));
      const users = differingIn([answer]).map(({ user }) => user);
      runtime.log.log('info', `${component}: ${by} has set the passwords of ${users.join(', ')}`, { subject });
    }
    return differingIn(reached);
  }
}

function obstacleIn(answers: readonly Answered[], force: boolean): string | undefined {
  const groups = groupsOf(answers).map((group) => group.map(labelOf).join(' and '));
  if (groups.length > 1)
    return `the hosts disagree: the passwords of ${groups.join(' differ from those of ')}; make them equal in the env files`;
  const silent = answers.find(({ digest }) => digest === undefined);
  if (silent !== undefined && !force)
    return `it is not known which ones ${labelOf(silent)} has in its env files (${silent.failure}): correct that, or go on without it with  --force`;
  const failed = answers.find(({ failure, digest }) => failure !== undefined && digest !== undefined);
  if (failed !== undefined && !force)
    return `${labelOf(failed)} does not answer (${failed.failure}): correct that, or go on without it with  --force`;
  return answers.some(({ isSettable }) => isSettable) ? undefined : 'no primary answers: see  reknit status';
}
