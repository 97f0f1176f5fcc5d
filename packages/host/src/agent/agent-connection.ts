// A client of an agent, whatever carries its commands. `call` takes every entry of commands/table.ts, which also documents them. The
// other methods are shorthands, and a new command needs none.

import { deferred } from '@reknit/base';
import { codeAndValues, means, say } from '@reknit/base/codes';
import type { PageSpec } from '@reknit/config';
import type { EngineEvent } from '@reknit/engine';
import type { MemberAnswers } from '@reknit/health';
import type { ExistingEtcd } from '@reknit/members';
import { AgentError } from './agent-error.js';
import type { Caller } from './commands/entry.js';
import { type CommandTarget, openSession } from './commands/session.js';
import type { CommandKind, InputOf, ResultOf } from './commands/table.js';
import { type FromAgent, PROTOCOL } from './control-protocol.js';

interface Transport {
  send(request: { readonly id: number; readonly command: { readonly kind: string } }): void;
  close(): void;
}

/** Matches answers with requests. Its transport tells it of each message and of the end. */
export class AgentClient {
  readonly ended = deferred();
  readonly transport: Transport;
  onEvent: ((event: EngineEvent) => void) | undefined;
  /** What the agent has named in its greeting. */
  protocol: number | undefined;
  readonly #pending: Map<number, (answer: FromAgent | undefined) => void> = new Map();
  #nextId = 1;
  #isOpen = true;

  constructor(transport: Transport) {
    this.transport = transport;
  }

  /** @throws AgentError 'refused' or 'lost' */
  async request<Result>(kind: string, input: object): Promise<Result> {
    if (!this.#isOpen) throw new AgentError('lost', 'the connection to the agent has ended');
    const id = this.#nextId++;
    const answer = await new Promise<FromAgent | undefined>((resolve) => {
      this.#pending.set(id, resolve);
      this.transport.send({ id, command: { ...input, kind } });
    });
    this.#pending.delete(id);
    if (answer === undefined) throw new AgentError('lost', 'the connection to the agent ended, so the outcome is unknown');
    if (answer.error !== undefined) throw new AgentError('refused', { text: answer.error, ...codeAndValues(answer) });
    // The agent has proved the secret, so what it sends has the shape that the table gives it.
    return answer.result as Result;
  }

  onMessage(message: FromAgent): void {
    if (!this.#isOpen) return;
    if (message.event !== undefined) this.onEvent?.(message.event);
    else if (message.id !== undefined) this.#pending.get(message.id)?.(message);
  }

  onClose(): void {
    this.#isOpen = false;
    for (const settle of this.#pending.values()) settle(undefined);
    this.ended.resolve();
  }
}

/** The input of a command, without what its shorthand takes as a parameter or has a default for. */
type Options<Kind extends CommandKind> = Omit<InputOf<Kind>, 'subject' | 'id' | 'component' | 'by' | 'force'> &
  Partial<Pick<InputOf<Kind>, keyof InputOf<Kind> & ('by' | 'force')>>;

export type PauseScope = Partial<InputOf<'resume'>>;
export type ModeSetting = PauseScope & Options<'mode'>;
export interface AgentConnection extends ReturnType<typeof connectionOf> {}

const OPERATOR = 'operator';

/** An agent judges goals since 0.7.0. This one has no parts, so it is reached at once. */
const EMPTY_GOAL = { aim: { kind: 'start', subjects: [] }, spentMs: 0, idleMs: 0, parts: [] };

/** An agent before 0.7.0 would accept many commands, and ignore what it does not know of them. @throws AgentError */
async function requireSupported(client: AgentClient, name: string): Promise<void> {
  try {
    await client.request('goal', { goal: EMPTY_GOAL });
  } catch (error) {
    if (!(error instanceof AgentError) || error.code !== 'refused' || means(error.detail, 'command.still-starting')) throw error;
    throw new AgentError('too-old', say('command.agent-too-old', { agent: name }));
  }
}

export function connectionOf(client: AgentClient, name: string) {
  let isSupported = client.protocol !== undefined;
  /** @throws AgentError 'refused', 'too-old' or 'lost' */
  async function call<Kind extends CommandKind>(kind: Kind, input: InputOf<Kind>): Promise<ResultOf<Kind>> {
    if (!isSupported) await requireSupported(client, name);
    isSupported = true;
    return await client.request(kind, input);
  }
  return {
    call,
    /** Sends one of the commands of a stop, which also work with an agent that is too old for everything else. */
    callToStop: <Kind extends 'status' | 'stop-all'>(kind: Kind, input: InputOf<Kind>): Promise<ResultOf<Kind>> =>
      client.request(kind, input),
    /** Resolves once the connection has ended, whoever ended it. */
    closed: client.ended.promise,
    close: client.transport.close,
    [Symbol.dispose]: client.transport.close,
    async subscribe(onEvent: (event: EngineEvent) => void, after = 0): Promise<void> {
      client.onEvent = onEvent;
      await call('subscribe', { after });
    },
    status: (wanted: InputOf<'status'> = {}) => call('status', wanted),
    incidents: () => call('incidents', {}),
    incident: (id: string) => call('incident', { id }),
    why: (subject?: string, answers?: MemberAnswers, privateMember?: string) => call('why', { subject, answers, privateMember }),
    plannedStop: async (subject: string, forMs: number, by = OPERATOR) =>
      (await call('planned-stop', { subject, forMs, by })).outcome,
    restart: async (subject: string, { by = OPERATOR, force = false }: Options<'restart'> = {}) =>
      (await call('restart', { subject, by, force })).incident,
    mend: async (subject: string, { action, by = OPERATOR, force = false }: Options<'mend'>) =>
      (await call('mend', { action, subject, by, force })).incident,
    reload: async (subject: string, by = OPERATOR) => (await call('reload', { subject, by })).incident,
    approve: async (id: string, { by = OPERATOR, ...seen }: Options<'approve'> = {}) =>
      (await call('approve', { id, by, ...seen })).incident,
    reject: async (id: string, { by = OPERATOR, reason }: Options<'reject'>) =>
      (await call('reject', { id, by, reason })).incident,
    acknowledge: async (id: string, by = OPERATOR) => (await call('acknowledge', { id, by })).incident,
    setMode: async ({ by = OPERATOR, ...setting }: ModeSetting) => (await call('mode', { by, ...setting })).modes,
    pause: async (forMs: number, { by = OPERATOR, ...scope }: PauseScope = {}) =>
      (await call('pause', { forMs, by, ...scope })).pauses,
    resume: async ({ by = OPERATOR, ...scope }: PauseScope = {}) => (await call('resume', { by, ...scope })).pauses,
    apply: (request: InputOf<'apply'>) => call('apply', request),
    rollout: (after: number, restartOf?: string) => call('rollout', { after, restartOf }),
    cancelRollout: (by: string) => call('cancel-rollout', { by }),
    restartComponent: (component: string, by: string, confirm?: readonly string[]) =>
      call('restart-component', { component, by, confirm, isOrder: true }),
    switchover: (component: string, { by = OPERATOR, ...order }: Options<'switchover'>) =>
      call('switchover', { component, by, ...order }),
    copies: (component: string) => call('copies', { component }),
    chooseCopy: (choice: InputOf<'choose-copy'>) => call('choose-copy', choice),
    useStore: async (store: ExistingEtcd): Promise<void> => void (await call('use-store', { store })),
    checkPages: async (pages: readonly PageSpec[]) => (await call('check-pages', { pages })).problems,
    testPages: (by: string, pages?: readonly PageSpec[]) => call('test-pages', { by, pages }),
    logInToDashboard: (by: string, access: 'act' | 'read') => call('dashboard', { by, access }),
    stopAll: async (by = OPERATOR) => (await call('stop-all', { by })).outcomes,
  };
}

/** Connects to an agent of this process. As on a socket, the two ends share no object, and the engine never waits for the client. */
export function connectInProcess(agent: CommandTarget & { readonly pid: number }, caller: Caller = 'socket'): AgentConnection {
  const copy = <Value>(value: Value): Value => JSON.parse(JSON.stringify(value));
  const session = openSession(agent, caller, (message) => {
    void Promise.resolve(copy(message)).then((sent) => client.onMessage(sent));
  });
  const close = (): void => {
    session.end();
    client.onClose();
  };
  const client: AgentClient = new AgentClient({ send: ({ id, command }) => void session.answer(id, copy(command)), close });
  client.protocol = PROTOCOL;
  return connectionOf(client, `pid ${agent.pid}`);
}
