// What an entry of the command table consists of, and what its handler is given.

import type { PageSpec } from '@reknit/config';
import type { Engine, Why } from '@reknit/engine';
import type { ProcessComponent } from '@reknit/kinds';
import type { ExistingEtcd } from '@reknit/members';
import type { RunBook } from '@reknit/model';
import type { FleetRequest, HostOrder, Restarts, RolloutExecutor } from '@reknit/rollout';
import type { Runtime } from '@reknit/runtime';
import type * as v from 'valibot';
import type { AgentConfig } from '../agent-config.js';
import type { ChannelResult } from '../channels/test-pages.js';
import type { FleetReply } from '../desired/fleet-messages.js';
import type { Specification } from '../desired/specification.js';
import type { Passwords } from '../passwords/passwords.js';
import type { RosterKeeper } from '../roster/roster-keeper.js';
import type { ReadLogs } from './log-lines.js';
import type { LongOperations, Work } from './long-operations.js';
import type { AgentStatus, DashboardLogin } from './results.js';

/** The transport authenticates the caller, and names it to `dispatch`. */
export type Caller =
  /** A process of this host that knows the cluster's secret. */
  | 'socket'
  /** The dashboard, with a token that can act or with a read-only one. */
  | 'page'
  | 'viewer'
  /** The agent of another host. It gets through only with `fleet.remoteCommands`. */
  | 'peer'
  /** This agent, while it carries out an action of a page or a peer. They choose the action, but never its commands. */
  | 'action';

/** Checks a command and its caller, and runs it. The message of a rejection is meant for the caller. */
export type Dispatch = (command: unknown, caller: Caller, connection?: Connection) => Promise<unknown>;

/** What the transport adds to a command. */
export interface Connection {
  /** The caller follows the events of this agent. */
  readonly isSubscribed?: boolean;
  /** Sends the output of the task to the caller. @returns its exit code */
  readonly runTask?: ((request: TaskRequest) => Promise<number>) | undefined;
}

export interface TaskRequest {
  readonly name: string;
  readonly input: unknown;
  readonly by: string;
}

export interface ActionRequest {
  readonly action: unknown;
  readonly by: string;
  /** Another host is changed after this one. */
  readonly isFollowed?: boolean;
  /** What an earlier agent has begun for this action. It is then only followed. */
  readonly begun?: unknown;
}

/** Checks an action of the dashboard, and returns the work that carries it out. */
export type PrepareAction = (request: ActionRequest, caller: Caller) => Promise<{ readonly name: string; readonly work: Work }>;

export interface Dashboard {
  logIn(user: string, access: 'act' | 'read'): DashboardLogin;
  readonly prepareAction: PrepareAction;
  readonly readLogs: ReadLogs;
}

interface FleetCommands {
  request(request: FleetRequest, restartOf?: string): Promise<FleetReply>;
  lead(request: FleetRequest, restartOf?: string): Promise<FleetReply | undefined>;
  answer(order: HostOrder, restartOf?: string): Promise<object>;
}

/** Handlers reach the machine only through these, so they also run in virtual time. */
export interface AgentParts {
  readonly config: Pick<AgentConfig, 'dataDir' | 'nodes' | 'gossip' | 'roster' | 'isOfWatch'>;
  readonly engine: Engine;
  readonly runtime: Runtime;
  readonly rollouts: RolloutExecutor;
  readonly restarts: Restarts;
  /** Every agent that may follow a restart knows it as an order. */
  readonly takesOrders: () => boolean;
  readonly specification: Specification;
  readonly runs: RunBook;
  /** The components that the watch has found. */
  readonly found: () => readonly ProcessComponent[];
  /** This is absent outside a fleet. */
  readonly fleetRollouts?: FleetCommands | undefined;
  /** This is absent without `fleet.remoteCommands`. */
  readonly roster?: RosterKeeper | undefined;
  readonly obstacles: () => readonly string[];
  readonly dashboard?: Dashboard | undefined;
  readonly passwords: Passwords;
  readonly pages: {
    findProblems(specs: readonly PageSpec[]): Promise<readonly string[]>;
    test(specs: readonly PageSpec[], by: string): Promise<readonly ChannelResult[]>;
  };
  /** Returns the parts of the status that the engine does not know. */
  readonly describe: () => Partial<AgentStatus>;
  /** Adds what the other hosts see. */
  readonly withVotes: (why: Why) => Why;
  readonly useStore: (store: ExistingEtcd) => void;
  /** Ends the agent. */
  readonly stop: () => void;
  readonly hasStopped: () => boolean;
}

export interface Context extends AgentParts, Connection {
  readonly caller: Caller;
  readonly operations: LongOperations;
  /** Runs another command of this agent. */
  readonly dispatch: Dispatch;
}

export interface CommandEntry<Input = object, Result extends v.GenericSchema = v.GenericSchema> {
  /** Fields that it does not name are dropped. */
  readonly input: v.GenericSchema<unknown, Input>;
  readonly result: Result;
  readonly callers: readonly Caller[];
  /**
   * The host that runs the input's `subject`, declares its `subject` or `component`, or has the incident or the operation of its `id`.
   * `dispatch` forwards the command there. It refuses an unknown subject or incident, and completes the beginning of an id.
   */
  readonly runsOn: 'any-host' | 'subject-host' | 'component-host' | 'incident-host' | 'operation-host';
  /** Whether it can change what runs, or how that is repaired and paged. */
  readonly changes: boolean;
  handle(input: Input, context: Context): NoInfer<v.InferOutput<Result> | Promise<v.InferOutput<Result>>>;
  /** Continues an operation that an earlier agent has left at this checkpoint. */
  resume?(checkpoint: never, context: AgentParts): Work;
}

/** Infers the types of the handler from the schemas. By default only a process of this host may call it, and it runs here. */
export const command = <Input, Result extends v.GenericSchema>(
  entry: Omit<CommandEntry<Input, Result>, 'callers' | 'runsOn' | 'changes'> & Partial<Pick<CommandEntry, 'callers' | 'runsOn'>>,
): CommandEntry<Input, Result> => ({ callers: ['socket'], runsOn: 'any-host', changes: true, ...entry });

/** A command that changes nothing. */
export const query: typeof command = (entry) => ({ ...command(entry), changes: false });
