// The engine's ties to where instances run: the hosts of each subject as its policy declares them, the supervisors that are told to begin
// and to end, and the controller's orders.

import { type Millis, messageOf } from '@reknit/base';
import { say } from '@reknit/base/codes';
import type { ControllerElection, FleetLink, HostRestraint, Movable, MoveOptions } from '@reknit/fleet';
import { Dispatcher, forgetStop, HostPlacement, MoveRequests, Mover } from '@reknit/fleet';
import type { HostEvidence, Notice } from '@reknit/health';
import type { DataLoss, FencingWatchdog, Incident, KeptFiles } from '@reknit/model';
import { decodeIncident, EVERYTHING, incidentKey, inStamp, type ShardedStore, shardLossWithout } from '@reknit/model';
import { whyNot } from '@reknit/repair';
import { sleep } from '@reknit/runtime';
import { missingDependencies } from './dependencies.js';
import type { Executor } from './executor.js';
import type { HostContext } from './host-context.js';
import { agentView } from './host-view.js';
import type { Reporter } from './reporter.js';

export interface PlacementOptions {
  readonly context: HostContext;
  readonly election: ControllerElection;
  readonly host: string;
  readonly fencingWatchdog: FencingWatchdog | undefined;
  readonly fleet: FleetLink | undefined;
  readonly shards: ShardedStore | undefined;
  /** Lists all hosts with their last reports, this one too. */
  readonly hosts: () => readonly HostEvidence[];
  readonly executor: Executor;
  readonly reporter: Reporter;
}

/** A shard without a majority answers after an election time-out. */
const SHARDS_ASK_MS: Millis = 4000;

const findShardLoss = (shards: ShardedStore | undefined, member: string): Promise<DataLoss | undefined> | undefined =>
  shards?.layout({ timeoutMs: SHARDS_ASK_MS }).then(
    (layout) => shardLossWithout(layout, member),
    (error: unknown) => ({
      text: `could lose data, because the shards cannot be read (${messageOf(error)})`,
      next: 'reknit status',
    }),
  );

export class Placement {
  readonly dispatcher: Dispatcher;
  readonly places: HostPlacement;
  readonly #options: PlacementOptions;

  constructor(options: PlacementOptions) {
    this.#options = options;
    const { context, election, host, fencingWatchdog, executor, reporter } = options;
    const { runtime, store, agentId, observer, settings, driver } = context;
    const common = {
      clock: runtime.clock,
      store,
      observer,
      callTimeoutMs: settings.probeTimeoutMs,
      stamp: () => context.stamp(),
    };
    this.places = new HostPlacement(
      {
        ...common,
        host,
        agentId,
        fleet: options.fleet,
        movables: movablesOf(context),
        journal: context.journal,
        files: context.files,
        ownRestraints: () => ownRestraints(context, host),
      },
      {
        onHere: (subject, incident) => void this.#arrive(subject, incident),
        onAway: (subject, reason, how) => executor.send(subject, { kind: 'leave', reason, how: how === 'now' ? 'fence' : how }),
        onTaken: (subject) => forgetStop(context, subject),
        onFilesLeft: (subject, files) => reporter.notify(noticeOfLeftFiles(subject, host, files, context.stamp())),
        onHold: (subjects, until) => fencingWatchdog?.hold(subjects, until),
        supervises: (subject) => driver.subjects.includes(subject),
        roomFor: async (subject) => await driver.roomFor(subject),
        tell: (subject, text) => reporter.tell(subject, text),
      },
    );
    context.places = this.places;
    context.fencingWatchdog = fencingWatchdog;
    this.dispatcher = new Dispatcher({
      ...common,
      // Its times go only into incidents in the store.
      stamp: () => context.wall(),
      election,
      hosts: options.hosts,
      answers: async (subject, endpoint) =>
        (await driver.identifyAt(subject, endpoint, settings.probeTimeoutMs).catch(() => undefined)) !== undefined,
      // Only members have an endpoint. The controller's host may not declare this one, so the driver cannot be asked.
      lossWithout: async ({ subject, endpoint }) =>
        endpoint === undefined ? undefined : await findShardLoss(options.shards, subject),
      objectionTo: (subject) =>
        whyNot('relocate', { subject, asker: 'controller', view: { ...agentView(context), restraints: [] } })[0]?.text,
      policyOf: (subject) => (driver.subjects.includes(subject) ? context.policy(subject) : undefined),
      onWritten: (incident, text) => reporter.tellForeign(incident, text),
      tell: (subject, text) => reporter.tell(subject, text),
    });
  }

  /** Call it before `begin`. */
  planMoves(options: MoveOptions, engine: Mover['parts']['engine']): MoveRequests {
    const { context, host, executor, reporter, hosts } = this.#options;
    const { book, hold } = this.places;
    const mover = new Mover({
      ...options,
      context,
      host,
      reporter,
      book,
      hold,
      engine,
      hosts,
      leave: (subject, reason) => executor.send(subject, { kind: 'leave', reason, how: 'in order' }),
      agentView: () => agentView(context),
      missingDependencies: (subject) => missingDependencies(context, subject, context.kin()),
    });
    this.places.planned = mover;
    return new MoveRequests(mover);
  }

  begin(): void {
    this.places.begin();
  }

  /** Follows a change of the subjects or of their policies. */
  refresh(): void {
    this.places.declare(movablesOf(this.#options.context));
  }

  whyUnshared(): string | undefined {
    const { failure } = this.places.publisher;
    if (failure === undefined) return undefined;
    return `this host's pauses, modes and stops could not be saved in the store (${failure}): they apply here, and to the controller once they are saved`;
  }

  /** Releases the fencing watchdog if no other host will take the instances, or if none is alive. Never rejects. */
  async end(living: readonly string[]): Promise<void> {
    this.dispatcher.term.end();
    const isLeft = await this.places.end(living);
    if (isLeft || living.length === 0) this.#options.fencingWatchdog?.release();
  }

  /** Passes on the incident that the subject was moved for, unless this agent has it already. */
  async #arrive(subject: string, id: string | undefined): Promise<void> {
    const { context, executor } = this.#options;
    const isHere = (): boolean => context.places.objectionTo(subject) === undefined;
    const isKnown = id === undefined || context.journal.memory.incidents.has(id);
    context.arriving.add(subject);
    const incident = isKnown ? undefined : await this.#readIncident(id, isHere);
    context.arriving.delete(subject);
    if (isHere()) executor.send(subject, { kind: 'arrive', incident: incident && inStamp(incident, context.skewMs()) });
  }

  /** Retries for as long as the subject is to run here, because nobody else would finish the incident. */
  async #readIncident(id: string, isHere: () => boolean): Promise<Incident | undefined> {
    const { store, settings, runtime } = this.#options.context;
    const call = { timeoutMs: settings.probeTimeoutMs };
    while (isHere()) {
      const found = await store.get('_system', incidentKey(id), call).catch(() => 'no answer' as const);
      if (found !== 'no answer') return found === undefined ? undefined : decodeIncident(found.value);
      await sleep(runtime.clock, ASK_AGAIN_MS);
    }
    return undefined;
  }
}

const ASK_AGAIN_MS = 250;

const noticeOfLeftFiles = (subject: string, host: string, { paths }: KeptFiles, at: number): Notice => ({
  subject,
  key: `files-left/${at}`,
  ...say('page.files-left', { subject, host, paths: paths.join(', ') }),
  next: `reknit why ${subject}`,
});

function movablesOf(context: HostContext): readonly Movable[] {
  return context.driver.subjects.flatMap((subject): readonly Movable[] => {
    const { hosts = [], whenCutOff = 'stop', mode, moveAfterMs, files } = context.policy(subject);
    // A subject with a single host cannot move, and no other host starts it.
    if (hosts.length < 2) return [];
    return [
      {
        subject,
        hosts,
        whenCutOff,
        digest: context.policy(subject).digest,
        supersedes: context.supersededDigests?.(),
        needsNoFiles: files === 'shared' || files === 'disposable',
        moves: mode === 'active' ? 'by itself' : 'when asked',
        ...(moveAfterMs === undefined ? {} : { moveAfterMs }),
        ...(context.role(subject).isIdentifiedRemotely ? { endpoint: context.driver.endpoint(subject) } : {}),
      },
    ];
  });
}

function ownRestraints(context: HostContext, host: string): readonly HostRestraint[] {
  const { restraints, killSwitch } = agentView(context);
  const stops = context.driver.subjects.flatMap((scope) => {
    const { mark } = context.recall(scope);
    // A stop of everything is told by the host's record.
    const isShared = mark !== undefined && !mark.endsWithAgent && context.isPlannedDown(scope);
    return isShared ? [{ host, scope, until: mark.until, plannedStop: { by: mark.by } }] : [];
  });
  return [
    ...restraints.map(({ scope, until, ...restraint }) => ({ host, scope, until, restraint })),
    ...(killSwitch === undefined || killSwitch.state === 'absent' ? [] : [{ host, scope: EVERYTHING, killSwitch }]),
    ...stops,
  ];
}
