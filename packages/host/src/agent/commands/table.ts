// Every command of an agent. The names, the inputs and the results are on the wire, so they may only gain optional fields.

import { isDeepStrictEqual } from 'node:util';
import { say } from '@reknit/base/codes';
import type { PageSpec } from '@reknit/config';
import type { Engine } from '@reknit/engine';
import { conditionsNamed, type MemberAnswers } from '@reknit/health';
import type { ExistingEtcd, NodeSpec } from '@reknit/members';
import { BACKUP_SUBJECT, type Mode } from '@reknit/model';
import * as v from 'valibot';
import { parseDeclaration, parseNodes, parsePages, parseStore } from '../agent-config.js';
import { AgentError } from '../agent-error.js';
import { agentLogPath } from '../agent-files.js';
import { FLEET_REQUEST, type FleetReply, HOST_ORDER } from '../desired/fleet-messages.js';
import type { Declaration } from '../desired/rollout.js';
import { areMemberAnswers } from '../gossip/health-message.js';
import { PROCESS_IDENTITY } from '../process-identity.js';
import { stopHost } from '../stop-host.js';
import { markStopping } from '../stop-mark.js';
import { DATABASE_BACKUP_COMMANDS } from './database-backup.js';
import { type ActionRequest, command, query } from './entry.js';
import { anyObject, flag, list, number, oneOf, texts } from './fields.js';
import { GOAL_COMMAND } from './goal-command.js';
import { INCIDENT } from './incident-schema.js';
import { LOG_LINES, LOG_QUERY } from './log-lines.js';
import { OPERATION } from './long-operations.js';
import { findIncident, partOf, requireSubject } from './lookup.js';
import { MOVE_COMMANDS, MOVE_STEP } from './move-commands.js';
import { PASSWORD_COMMANDS } from './password-commands.js';
import { PLAN_COMMANDS } from './plan-commands.js';
import {
  APPLY_ANSWER,
  COPIES,
  DASHBOARD_LOGIN,
  type Declared,
  MODE,
  PAGES_TEST,
  PAUSE,
  ROLLOUT_REPORT,
  STATUS,
  SWITCHOVER,
  WHY,
} from './results.js';
import { ROSTER_COMMANDS } from './roster-commands.js';
import { RUN_COMMANDS } from './run-commands.js';

/** The handler's refusal can say what is wrong with such a field, while that of `dispatch` is fixed. */
const parsedByHandler = <Value>(): v.GenericSchema<Value> => v.any();

const TEXT = v.pipe(v.string(), v.nonEmpty());
const DURATION = v.pipe(v.number(), v.finite(), v.gtValue(0));
const PAGES = list(parsedByHandler<PageSpec>());
const MODE_NAME = oneOf(['observe', 'passive', 'active', 'maintenance', 'declared']);
/** Without a subject the command is about everything on this host. */
const SCOPE = { subject: v.exactOptional(TEXT), by: TEXT };

/** The incident as the work begins. Follow its events or ask for it again to see its progress. */
const WITH_INCIDENT = v.object({ incident: INCIDENT });
const ORDER = { result: WITH_INCIDENT, callers: ['socket', 'peer'], runsOn: 'subject-host' } as const;
const ANSWER = { result: WITH_INCIDENT, callers: ['socket', 'action', 'peer'], runsOn: 'incident-host' } as const;
/** All pauses that hold now. */
const PAUSES = v.object({ pauses: list(PAUSE) });
const STOP_OUTCOME = oneOf(['terminated', 'killed', 'already-gone', 'still-there']);
const STOP_AFTER_ANSWER_MS = 50;

export const COMMANDS = {
  /**
   * `withEvidence` adds all that the conditions are derived from, and makes the agent read from the store once more.
   * `inspects` makes it look first at what its primaries do not replicate.
   */
  status: query({
    input: v.object({ withEvidence: v.exactOptional(flag()), inspects: v.exactOptional(flag()) }),
    result: STATUS,
    callers: ['socket', 'action', 'peer'],
    async handle({ withEvidence, inspects }, { engine, runtime, specification, describe }) {
      if (inspects === true) await engine.inspectPrimaries();
      const evidence = withEvidence === true ? await engine.freshEvidence() : undefined;
      return { ...engine.status(), process: runtime.processes.self, declaration: specification.report, evidence, ...describe() };
    },
  }),
  /** Another host checks a command against this, as a command on this host does against the agent's file. */
  declaration: query({
    input: v.object({}),
    result: anyObject() as v.GenericSchema<Declared>,
    callers: ['peer'],
    handle: (_, { config: { dataDir, nodes }, specification: { declaration }, found }) => ({
      dataDir,
      nodes: nodes.map(({ name }) => ({ name })),
      components: [...declaration.components, ...found()],
      found: found().map(({ name }) => name),
    }),
  }),
  /** Runs the part of a command that needs this host's files. The task checks its input, and its output has its result. */
  task: command({
    input: v.object({ name: TEXT, input: v.unknown(), by: TEXT }),
    result: v.object({ code: number() }),
    callers: ['peer'],
    handle: async (request, { runTask }) => ({ code: await runTask!(request) }),
  }),
  goal: GOAL_COMMAND,
  /** The oldest comes first. */
  incidents: query({
    input: v.object({}),
    result: list(INCIDENT),
    callers: ['socket', 'action', 'peer'],
    handle: (_, { engine }) => engine.incidents(),
  }),
  incident: query({
    input: v.object({ id: TEXT }),
    result: INCIDENT,
    callers: ['socket', 'action', 'peer'],
    runsOn: 'incident-host',
    handle: ({ id }, { engine }) => findIncident(engine.incidents(), id),
  }),
  /** With the members' answers its conditions are those of `reknit status`. */
  why: query({
    input: v.object({
      subject: v.optional(TEXT),
      answers: v.optional(v.custom<MemberAnswers>(areMemberAnswers)),
      privateMember: v.optional(TEXT),
    }),
    result: WHY,
    async handle({ subject, answers, privateMember }, { engine, withVotes }) {
      await engine.freshEvidence();
      if (subject !== BACKUP_SUBJECT && conditionsNamed(engine.conditions(answers), subject ?? '').length === 0)
        requireSubject(engine, subject);
      const examinations = subject === undefined ? [] : await engine.examine(subject);
      return { ...withVotes(engine.why(subject, answers, privateMember, examinations)), examinations };
    },
  }),
  /** Stops the subject gracefully, and starts it again after `forMs`. */
  'planned-stop': command({
    input: v.object({ subject: TEXT, forMs: DURATION, by: TEXT }),
    result: v.object({ outcome: STOP_OUTCOME }),
    callers: ['socket', 'peer'],
    runsOn: 'subject-host',
    async handle({ subject, forMs, by }, { engine, caller, config }) {
      if (caller === 'peer' && config.nodes.some(({ name }) => name === subject))
        throw new AgentError('refused', say('command.remote-member', { subject }));
      return await onceShared(engine, { outcome: (await engine.plannedStop(subject, forMs, by))! });
    },
  }),
  /** Stops gracefully, starts and verifies. `force` does so even if that costs the majority. */
  restart: command({
    ...ORDER,
    input: v.object({ subject: TEXT, by: TEXT, force: flag() }),
    callers: ['socket', 'action', 'peer'],
    handle: async (order, { engine }) => ({ incident: await engine.restart(order.subject, order) }),
  }),
  /** `repair` fetches its data again from its peers. `replace` lets a spare take its place. */
  mend: command({
    ...ORDER,
    input: v.object({ action: oneOf(['repair', 'replace']), subject: TEXT, by: TEXT, force: flag() }),
    handle: async (order, { engine }) => ({ incident: await engine.mend(order.subject, order) }),
  }),
  /** The subject reads its configuration again and is verified. */
  reload: command({
    ...ORDER,
    input: v.object({ subject: TEXT, by: TEXT }),
    handle: async ({ subject, by }, { engine }) => ({
      incident: await engine.mend(subject, { action: 'reload', by, force: false }),
    }),
  }),
  /** The fingerprint is that of the reviewed plan. Without it the command is refused with the current one. */
  approve: command({
    ...ANSWER,
    input: v.object({ id: TEXT, by: TEXT, fingerprint: v.exactOptional(TEXT) }),
    handle: async (answer, { engine }) => ({ incident: await engine.approve(answer.id, answer) }),
  }),
  reject: command({
    ...ANSWER,
    input: v.object({ id: TEXT, by: TEXT, reason: TEXT }),
    handle: ({ id, by, reason }, { engine }) => ({ incident: engine.reject(id, { by }, reason) }),
  }),
  /** Stops the pages for this incident. */
  acknowledge: command({
    ...ANSWER,
    input: v.object({ id: TEXT, by: TEXT }),
    handle: ({ id, by }, { engine }) => ({ incident: engine.acknowledge(id, by) }),
  }),
  /** `declared` returns to the mode in the component's file. `until` ends a maintenance, in wall-clock milliseconds. */
  mode: command({
    input: v.object({ ...SCOPE, mode: MODE_NAME, until: v.exactOptional(number()) }),
    result: v.object({ modes: list(MODE) }),
    callers: ['socket', 'peer'],
    runsOn: 'component-host',
    handle: (input, { engine }) =>
      onceShared(engine, { modes: engine.setMode({ ...input, mode: modeOf(input.mode, input.until) }) }),
  }),
  /** Makes the agent only observe for `forMs`. */
  pause: command({
    input: v.object({ ...SCOPE, forMs: DURATION }),
    result: PAUSES,
    callers: ['socket', 'action', 'peer'],
    runsOn: 'component-host',
    handle: (input, { engine }) => onceShared(engine, { pauses: engine.pause(input) }),
  }),
  resume: command({
    input: v.object({ ...SCOPE, acceptLoss: v.optional(v.boolean()) }),
    result: PAUSES,
    callers: ['socket', 'action', 'peer'],
    runsOn: 'component-host',
    handle: (input, { engine }) => onceShared(engine, { pauses: engine.resume(input) }),
  }),
  ...PLAN_COMMANDS,
  /** Answers once the declaration is durable. The agent then works towards it. */
  apply: command({
    input: v.object({
      declaration: parsedByHandler<Declaration>(),
      by: TEXT,
      code: v.optional(TEXT),
      scope: oneOf(['everything', 'instances']),
      dryRun: flag(),
      basedOn: v.exactOptional(number()),
      confirm: v.optional(texts()),
    }),
    result: APPLY_ANSWER,
    callers: ['socket', 'action'],
    async handle(request, { config, specification, rollouts }) {
      const declaration = parseDeclaration(request.declaration);
      if (config.isOfWatch === true && declaration.watch === undefined)
        throw new AgentError('refused', say('command.only-a-watch'));
      specification.requireWritable();
      return await rollouts.apply({ ...request, declaration });
    },
  }),
  /** Returns the rollout that was cancelled. Follow it to see the way back. */
  'cancel-rollout': command({
    input: v.object({ by: TEXT }),
    result: APPLY_ANSWER,
    callers: ['socket', 'action'],
    async handle({ by }, context) {
      const rollout = context.restarts.cancellable();
      if (rollout?.isOfFleet !== true) return await context.restarts.cancel(by);
      const reply = await partOf(context, 'fleetRollouts').request({ kind: 'cancel', by });
      if ('loop' in reply) throw new AgentError('refused', say('command.change-refused', { reason: reply.loop }));
      return { revision: reply.revision, changes: reply.changes, newPorts: [], rollout: reply.rollout ?? rollout };
    },
  }),
  /** Asks the controller for a rollout of all hosts. A peer gets no reply unless this agent is the controller. */
  'fleet-change': command({
    input: v.object({ request: FLEET_REQUEST, restartOf: v.optional(TEXT) }),
    result: v.object({ reply: v.optional(anyObject() as v.GenericSchema<FleetReply>) }),
    callers: ['socket', 'action', 'peer'],
    handle: async ({ request, restartOf }, context) => ({
      reply: await partOf(context, 'fleetRollouts')[context.caller === 'peer' ? 'lead' : 'request'](request, restartOf),
    }),
  }),
  /** What the controller asks of each host in such a rollout. */
  'fleet-order': command({
    input: v.object({ order: HOST_ORDER, restartOf: v.optional(TEXT) }),
    result: anyObject(),
    callers: ['peer'],
    handle: ({ order, restartOf }, context) => partOf(context, 'fleetRollouts').answer(order, restartOf),
  }),
  /** Restarts its instances on this host one by one. A caller that sends `isOrder` can follow a restart that is no revision. */
  'restart-component': command({
    input: v.object({ component: TEXT, by: TEXT, confirm: v.optional(texts()), isOrder: v.optional(flag()) }),
    result: APPLY_ANSWER,
    callers: ['socket', 'action'],
    handle: ({ isOrder, ...request }, { rollouts, restarts, takesOrders }) =>
      (isOrder && takesOrders() ? restarts : rollouts).restart(request),
  }),
  /** Answers as soon as the report's sequence differs from `after`, so at once for 0. It is about the deploys unless it names a component. */
  rollout: query({
    input: v.object({ after: number(), restartOf: v.optional(TEXT) }),
    result: ROLLOUT_REPORT,
    callers: ['socket', 'action', 'peer'],
    handle: ({ after, restartOf }, { specification, restarts }) =>
      restartOf === undefined ? specification.reportAfter(after) : restarts.reportAfter(restartOf, after),
  }),
  /** `to` is a host or an instance. The answer comes once the new primary has verified a write. */
  switchover: command({
    input: v.object({ component: TEXT, to: v.optional(TEXT), by: TEXT, acceptsLoss: v.optional(flag()) }),
    result: SWITCHOVER,
    callers: ['socket', 'action', 'peer'],
    runsOn: 'component-host',
    handle: (order, { engine }) => engine.switchover(order),
  }),
  copies: query({
    input: v.object({ component: TEXT }),
    result: COPIES,
    callers: ['socket', 'action', 'peer'],
    runsOn: 'component-host',
    handle: (order, { engine }) => engine.copies(order),
  }),
  /** `epoch` is that of the list in which the operator has seen the loss. */
  'choose-copy': command({
    input: v.object({ component: TEXT, subject: TEXT, action: v.picklist(['promote', 'discard']), epoch: number(), by: TEXT }),
    result: COPIES,
    callers: ['socket', 'peer'],
    runsOn: 'component-host',
    handle: ({ component, ...choice }, { engine }) => engine.copies({ component, choice }),
  }),
  ...DATABASE_BACKUP_COMMANDS,
  /** Changes the endpoints or the credentials of the existing etcd. */
  'use-store': command({
    input: v.object({ store: parsedByHandler<ExistingEtcd>() }),
    result: v.object({ isInUse: flag() }),
    handle({ store }, { useStore }) {
      useStore(parseStore(store));
      return { isInUse: true };
    },
  }),
  /** Records the nodes that the next agent of a single machine supervises. */
  'use-nodes': command({
    input: v.object({ nodes: parsedByHandler<readonly NodeSpec[]>(), clientEndpoints: texts(), dryRun: flag() }),
    result: v.object({ isRecorded: flag() }),
    handle({ nodes, clientEndpoints, dryRun }, { specification, config }) {
      const parsed = parseNodes(nodes);
      specification.requireWritable();
      if (config.gossip !== undefined) throw new AgentError('refused', say('command.other-store'));
      if (!dryRun) specification.writeNodes({ nodes: parsed, clientEndpoints });
      return { isRecorded: !dryRun };
    },
  }),
  /** Starts the agent that will replace this one. As a child it inherits the umask, the limits and all else that programs inherit. */
  'start-successor': command({
    input: v.object({ command: TEXT, args: texts(), env: v.record(v.string(), v.string()), cwd: TEXT }),
    result: PROCESS_IDENTITY,
    handle: (start, { runtime, config }) =>
      runtime.processes.spawn({ ...start, logFile: agentLogPath(config.dataDir) }, () => undefined),
  }),
  /** Returns a sentence for each variable or file of these entries that the agent cannot use. It sends nothing. */
  'check-pages': query({
    input: v.object({ pages: PAGES }),
    // A command of 0.7.0 refuses page formats without `knowsFormats`.
    result: v.object({ problems: texts(), knowsFormats: v.optional(flag()) }),
    handle: async (input, { pages }) => ({ problems: await pages.findProblems(parsePages(input.pages)), knowsFormats: true }),
  }),
  /** Sends a test page through these channels, or else through the declared ones. */
  'test-pages': query({
    input: v.object({ by: TEXT, pages: v.optional(PAGES) }),
    result: PAGES_TEST,
    async handle(input, { specification, pages }) {
      const declared = specification.declaration.pages;
      const tested = parsePages(input.pages ?? declared);
      return { isApplied: isDeepStrictEqual(tested, declared), channels: await pages.test(tested, input.by) };
    },
  }),
  /** Issues a token for the dashboard. */
  dashboard: query({
    input: v.object({ by: TEXT, access: oneOf(['act', 'read']) }),
    result: DASHBOARD_LOGIN,
    handle: ({ by, access }, context) => partOf(context, 'dashboard').logIn(by, access),
  }),
  'log-lines': query({
    input: v.object({ query: LOG_QUERY }),
    result: LOG_LINES,
    callers: ['peer'],
    handle: (input, context) => partOf(context, 'dashboard').readLogs(input.query),
  }),
  /** Starts an action of the dashboard as a long operation. */
  act: command({
    input: v.object({ action: v.unknown(), by: TEXT, isFollowed: v.exactOptional(flag()) }),
    result: OPERATION,
    callers: ['page', 'peer'],
    async handle(request, context) {
      const { name, work } = await partOf(context, 'dashboard').prepareAction(request, context.caller);
      return await context.operations.start(name, work);
    },
    resume: (request: ActionRequest, parts) => async (report) =>
      (await partOf(parts, 'dashboard').prepareAction(request, 'page')).work(report),
  }),
  /** Answers as soon as the operation's sequence differs from `after`, or else after a few seconds. */
  operation: query({
    input: v.object({ id: TEXT, after: number() }),
    result: OPERATION,
    callers: ['socket', 'page', 'viewer', 'peer', 'action'],
    runsOn: 'operation-host',
    handle: ({ id, after }, { operations }) => operations.read(id, after),
  }),
  ...MOVE_COMMANDS,
  ...ROSTER_COMMANDS,
  ...PASSWORD_COMMANDS,
  ...RUN_COMMANDS,
  /** Hands instances over to other hosts, unless `handsOver` is false, and stops the rest in order. Then the agent exits. */
  'stop-all': command({
    input: v.object({ by: TEXT, handsOver: v.optional(flag()) }),
    result: v.object({ outcomes: v.record(v.string(), STOP_OUTCOME), moves: v.optional(list(MOVE_STEP)) }),
    callers: ['socket', 'peer'],
    async handle(request, { rollouts, engine, runtime, stop, caller, config }) {
      rollouts.interrupt();
      const result = await stopHost(engine, request);
      // A command on this host leaves the mark itself.
      if (caller === 'peer') markStopping(config.dataDir);
      // The answer must be sent before the agent stops.
      runtime.clock.after(STOP_AFTER_ANSWER_MS, stop);
      return result;
    },
  }),
  /** After this answer the transport sends the remembered events after this sequence, and then each new one. */
  subscribe: query({
    input: v.object({ after: number() }),
    result: v.object({ subscribed: flag() }),
    callers: ['socket', 'action', 'peer'],
    handle: () => ({ subscribed: true }),
  }),
};

export type CommandKind = keyof typeof COMMANDS;
export type InputOf<Kind extends CommandKind> = Readonly<v.InferOutput<(typeof COMMANDS)[Kind]['input']>>;
export type ResultOf<Kind extends CommandKind> = v.InferOutput<(typeof COMMANDS)[Kind]['result']>;
export type Command = { [Kind in CommandKind]: { readonly kind: Kind } & InputOf<Kind> }[CommandKind];

/** An operator may switch the host off as soon as the command returns, so the controller has to know by then. */
async function onceShared<Result>(engine: Engine, result: Result): Promise<Result> {
  await engine.shareRestraints();
  return result;
}

function modeOf(name: v.InferOutput<typeof MODE_NAME>, until: number | undefined): Mode | undefined {
  if (name === 'declared') return undefined;
  if (name !== 'maintenance') return name;
  if (until === undefined) throw new AgentError('refused', say('command.no-end-time'));
  return { kind: name, until };
}
