// Shows the copies of a database side by side, and carries an operator's choice for a kept one to the instances.
import type { Millis } from '@reknit/base';
import type { CopyChoice, RoleReport } from '@reknit/failover';
import { describeTail, mayBePrimary, runsInQuestion, whyNoResync } from '@reknit/failover';
import type { Peer } from '@reknit/model';
import { FRESH_MS } from '@reknit/model';
import { sleep } from '@reknit/runtime';
import type { OrderContext } from './switchover-order.js';

/** A large primary may need this long for its last checkpoint, and a discarded copy is usually replaced by then. */
const CHOICE_WITHIN_MS: Millis = 120_000;
/** An election that needs no approval is over by then. */
const ELECTION_WITHIN_MS: Millis = 15_000;
const LOOK_EVERY_MS: Millis = 50;

type Choice = Omit<CopyChoice, 'id' | 'name'> & { readonly subject: string };

export interface CopyOrder {
  readonly component: string;
  readonly choice?: Choice;
}

export interface CopyState extends Omit<Peer, 'name'> {
  readonly state:
    | 'primary'
    | 'streaming'
    | 'detached'
    | 'kept'
    | 'missing-volume'
    | 'starting'
    | 'stopped'
    | 'empty'
    | 'damaged'
    | 'unknown';
  readonly history?: string | undefined;
  readonly offset?: number | undefined;
  readonly writtenAt?: number | undefined;
  readonly missingMount?: string | undefined;
  /** A server that Reknit did not start has written it. */
  readonly hasOutsideWrites?: boolean | undefined;
  /** An operator has given it up, and it is replaced once there is a primary. */
  readonly isDiscarded?: boolean | undefined;
  /** Only a copy that waits for a person has these. */
  readonly lossIfDiscarded?: string | undefined;
  readonly lossIfPromoted?: string | undefined;
  readonly whyNotPromotable?: string | undefined;
}

export interface Copies {
  readonly epoch: number;
  readonly copies: readonly CopyState[];
}

/** An instance that waits for its volume has none. */
export const hasKeptCopy = ({ kept }: RoleReport): boolean => kept !== undefined && kept.missingMount === undefined;

const freshIn = ({ reports }: OrderContext): readonly RoleReport[] =>
  reports().flatMap(({ report, ageMs }) => (ageMs <= FRESH_MS ? [report] : []));

const primaryIn = (context: OrderContext): RoleReport | undefined => freshIn(context).find(({ term }) => term?.serves === true);

function stateOf({ kept, observation, observedAgoMs }: RoleReport): CopyState['state'] {
  if (kept !== undefined) return kept.missingMount === undefined ? 'kept' : 'missing-volume';
  if (observation === undefined || observedAgoMs > FRESH_MS || observation.role === 'unmanaged') return 'unknown';
  const { role, data, isDamaged, isStreaming } = observation;
  if (data === 'broken' || isDamaged === true) return 'damaged';
  if (data !== 'present') return 'empty';
  return role !== 'replica' ? role : isStreaming === true ? 'streaming' : 'detached';
}

function whyNotPromotable(context: OrderContext, { name, observation, restraint }: RoleReport): string | undefined {
  const primary = primaryIn(context);
  if (observation?.role !== 'replica') return 'it does not run';
  if (!mayBePrimary(context.instance.settings, name)) return 'it is listed in replication.neverPromote';
  if (primary === undefined) return 'there is no primary, and an election is under way: see  reknit status';
  if (primary.observation?.dataset !== observation.dataset) return 'the database was restored since';
  return observation.fault ?? [restraint, primary.restraint].find((each) => each?.kind === 'off')?.text;
}

/** It is not kept yet, because there is no primary. */
const holdsElection = (context: OrderContext, { kept, isDiscarded, term, observation }: RoleReport): boolean =>
  (kept ?? isDiscarded ?? term ?? primaryIn(context)) === undefined && runsInQuestion(observation);

/** The database must be left with a copy that can be promoted. */
const hasOtherCandidate = (context: OrderContext, own: RoleReport): boolean =>
  freshIn(context).some(
    ({ name, observation, isDiscarded }) =>
      name !== own.name &&
      isDiscarded !== true &&
      mayBePrimary(context.instance.settings, name) &&
      observation?.data === 'present' &&
      observation.dataset === own.observation?.dataset &&
      (observation.role === 'replica' || observation.canResume === true),
  );

function choicesInElection(report: RoleReport): Partial<CopyState> {
  const { subject, observation, coded } = report;
  const written = observation?.hasOutsideWrites === true ? ', including every write of the server that Reknit did not start' : '';
  const isOffered = coded?.whyNotPromoted?.code === 'promotion.needs-approval';
  return {
    lossIfDiscarded: `what only ${subject} has: ${describeTail(observation?.extent, undefined)}${written}`,
    whyNotPromotable: isOffered
      ? 'a plan to promote it already waits: approve that, as  reknit status  shows'
      : 'there is no primary: approve the plan that  reknit status  shows, which keeps this copy, and then promote it',
  };
}

function choicesFor(context: OrderContext, report: RoleReport): Partial<CopyState> {
  const { kept, observation, subject } = report;
  if (kept === undefined) return holdsElection(context, report) ? choicesInElection(report) : {};
  const { fork, missingMount } = kept;
  if (missingMount !== undefined)
    return {
      missingMount,
      lossIfDiscarded: `nothing on the volume, but ${subject} then writes to the disk below ${missingMount}`,
    };
  const lossIfDiscarded = `what only ${subject} has: ${describeTail(observation?.extent, fork)}`;
  const [why, primary] = [whyNotPromotable(context, report), primaryIn(context)];
  if (why !== undefined) return { lossIfDiscarded, whyNotPromotable: why };
  const tail = describeTail(primary?.observation?.extent, fork);
  return { lossIfDiscarded, lossIfPromoted: `every write that ${primary?.subject} has taken since they parted: ${tail}` };
}

function listCopies(context: OrderContext): Copies {
  const reports = freshIn(context);
  const copies = context.instance.settings.peers.map(({ name, ...peer }): CopyState => {
    const report = reports.find((each) => each.name === name);
    if (report === undefined) return { ...peer, state: 'unknown' };
    const { extent, position, hasOutsideWrites } = report.observation ?? {};
    return {
      ...peer,
      state: stateOf(report),
      ...(extent?.position ?? position),
      writtenAt: extent?.writtenAt,
      hasOutsideWrites: hasOutsideWrites || undefined,
      isDiscarded: report.isDiscarded,
      ...choicesFor(context, report),
    };
  });
  return { epoch: Math.max(...reports.map(({ epoch }) => epoch)), copies };
}

function whyRefused(
  context: OrderContext,
  { action, epoch, subject }: Choice,
  report: RoleReport | undefined,
): string | undefined {
  if (report === undefined || (report.kept === undefined && !holdsElection(context, report)))
    return `${subject} has no copy that waits for a choice`;
  if (epoch !== listCopies(context).epoch) return 'the primary has changed meanwhile: look at the copies again';
  if (freshIn(context).some(({ choice }) => choice !== undefined)) return 'another choice is being carried out';
  if (action === 'promote') {
    const why = whyNotPromotable(context, report);
    return why && `${subject} cannot be promoted, because ${why}`;
  }
  if (report.kept === undefined)
    return hasOtherCandidate(context, report)
      ? undefined
      : `${subject} cannot be discarded, because no other instance runs on a copy that could be promoted: see  reknit status`;
  if (report.kept.missingMount !== undefined) return undefined;
  const why = primaryIn(context)
    ? whyNoResync({ view: { restraint: report.restraint, isParked: false } }, 'present')
    : 'there is no primary';
  return why && `${subject} cannot get a new copy, because ${why}`;
}

/** A promotion is done once the copy serves, and a discard once the instance streams or is left to wait for a primary. */
export async function orderCopies({ choice }: CopyOrder, context: OrderContext): Promise<Copies | { readonly refusal: string }> {
  if (choice === undefined) return listCopies(context);
  const { clock, id, instance } = context;
  const { subject, ...request } = choice;
  const target = (): RoleReport | undefined => freshIn(context).find((each) => each.subject === subject);
  const refusal = whyRefused(context, choice, target());
  if (refusal !== undefined) return { refusal };
  const [isInElection, begunAt] = [target()?.kept === undefined, clock.now()];
  const isDone = (): boolean => {
    const report = target();
    if (report === undefined || report.kept !== undefined) return false;
    if (isInElection && primaryIn(context) === undefined)
      return report.isDiscarded === true && clock.now() - begunAt >= ELECTION_WITHIN_MS;
    if (choice.action === 'promote') return report.term?.isVerified === true;
    return report.observation?.isStreaming === true || primaryIn(context) === undefined;
  };
  instance.role.requestChoice({ id, name: target()!.name, ...request });
  try {
    for (let activeAt = clock.now(); clock.now() - activeAt < CHOICE_WITHIN_MS; await sleep(clock, LOOK_EVERY_MS)) {
      if (isDone()) return listCopies(context);
      if (freshIn(context).some(({ activity, problem }) => activity !== undefined && problem === undefined))
        activeAt = clock.now();
      const primary = primaryIn(context);
      if (isInElection && primary?.subject === subject) return { refusal: `${subject} was promoted meanwhile` };
      if (primary !== undefined && primary.epoch > choice.epoch && target()?.kept !== undefined && primary.subject !== subject)
        return { refusal: `${primary.subject} was promoted meanwhile, and the copy of ${subject} is still kept` };
    }
    const outcome = choice.action === 'promote' ? 'has taken no write' : 'does not stream';
    return { refusal: `${subject} ${outcome} yet: ${target()?.problem ?? 'see  reknit status'}` };
  } finally {
    instance.role.requestChoice(undefined);
  }
}
