// One host's part in the rollouts of a fleet: it answers the controller's orders, and hands them to its own rollout machine.

import { type Millis, unreachable } from '@reknit/base';
import { say } from '@reknit/base/codes';
import type { EngineStatus } from '@reknit/health';
import { RequestRefused } from '@reknit/model';
import type { Clock } from '@reknit/runtime';
import { bare, type Declaration, type RolloutDriver } from '../components.js';
import type { ApplyRequest, Progress } from '../contract.js';
import type { RolloutExecutor } from '../executor.js';
import { compareStamps, drainedSubjects, isUnderWay, NO_STAMP, type RolloutRecord, verifiedOf } from '../record.js';
import { pinned } from '../releases.js';
import { restraintOn } from '../restraint.js';
import { declarationFor, hasFollowed, shareOf } from './follow.js';
import type { HostAnswers, HostOrder, HostSurvey } from './protocol.js';

type Order<Kind> = Extract<HostOrder, { readonly kind: Kind }>;
type Report = Progress & { readonly sequence: number };

interface FleetFollowerOptions {
  readonly clock: Clock;
  readonly host: string;
  readonly dataDir: string;
  readonly rollouts: RolloutExecutor;
  readonly journal: { readonly record: RolloutRecord; readonly report: Report; reportAfter(sequence: number): Promise<Report> };
  status(): EngineStatus;
  driver(): RolloutDriver;
  /** Records where the links in `cwd` point on this machine now. */
  withReleases(declaration: Declaration): Declaration;
  returnsOf?(declaration: Declaration): HostSurvey['returns'];
}

/** A controller that has been deposed leaves no call behind for longer than this. */
const WATCH_MS: Millis = 5000;

export class FleetFollower {
  /** Why this host has not taken the last record that it was sent. */
  refusal: string | undefined;
  readonly #options: FleetFollowerOptions;

  constructor(options: FleetFollowerOptions) {
    this.#options = options;
  }

  async answer(order: HostOrder): Promise<HostAnswers[HostOrder['kind']]> {
    const { rollouts } = this.#options;
    if (rollouts.standing().hasEnded) throw new RequestRefused(say('command.being-stopped'));
    switch (order.kind) {
      case 'survey':
        return await this.#survey(order);
      case 'follow':
        this.refusal = await this.#follow(order);
        return this.refusal === undefined ? {} : { refusal: this.refusal };
      case 'attempt':
      case 'progress':
        await rollouts.obey(order);
        return {};
      case 'probe':
        return { passes: await rollouts.serves(order.subject) };
      case 'watch':
        return await this.#watch(order.after);
      default:
        return unreachable(order);
    }
  }

  async #survey({ stamp, share, check }: Order<'survey'>): Promise<HostSurvey> {
    const { host, dataDir, journal, rollouts, status, driver, withReleases } = this.#options;
    const given = declarationFor(journal.record, host, share) ?? journal.record.declaration;
    const target = check?.readsLinks === true ? withReleases(given) : given;
    const checked = check === undefined ? { changes: [] } : await this.#check(target, check.scope);
    const { revision, rollout, fleet } = journal.record;
    const { subjects, killSwitch, pauses, modes } = status();
    const { backAgoMs, isAttempting, finished } = rollouts.standing();
    const isFollowing = rollout?.isOfFleet === true;
    const { steps, drained = [], deploy } = rollouts.beside ?? {};
    const ownKind = rollout?.isCatchUp === true ? 'catch-up' : 'change';
    return {
      ...{ host, dataDir, revision, isFollowing, target, subjects, backAgoMs, isAttempting, finished },
      ...checked,
      returns: check && this.#options.returnsOf?.(target),
      stamp: fleet?.stamp ?? NO_STAMP,
      newer: fleet !== undefined && compareStamps(fleet.stamp, stamp) > 0 ? fleet : undefined,
      busyWith: (isUnderWay(rollout) && !isFollowing) || deploy !== undefined ? ownKind : undefined,
      verified: bare(verifiedOf(journal.record)),
      drift: driver().drift(target.components),
      restraints: { pauses, modes, ...(killSwitch && { killSwitch }) },
      drained: [...(rollout === undefined ? [] : drainedSubjects(rollout)), ...drained],
      restarting: steps,
      takesClosingSteps: true,
    };
  }

  async #check(declaration: Declaration, scope: ApplyRequest['scope']): Promise<Pick<HostSurvey, 'changes' | 'refusal'>> {
    // Only the controller knows which losses an operator has confirmed, so it judges them.
    const confirm = declaration.components.map(({ name }) => name);
    try {
      const { changes } = await this.#options.rollouts.apply({ declaration, scope, by: 'the controller', confirm, dryRun: true });
      return { changes };
    } catch (error) {
      if (!(error instanceof RequestRefused)) throw error;
      return { changes: [], refusal: error.message };
    }
  }

  /** Returns the refusal, if any. */
  async #follow({ record: fleet, catchesUp, backAgoMs }: Order<'follow'>): Promise<string | undefined> {
    const { host, journal, rollouts, status, withReleases } = this.#options;
    let declaration = declarationFor(journal.record, host, shareOf(fleet.declaration, host));
    // This host was away when the revision was checked, and may also have missed the copy of the programs.
    if (declaration !== undefined && (catchesUp || fleet.missed.includes(host)) && !hasFollowed(journal.record, fleet)) {
      declaration = pinned(declaration, withReleases(declaration));
      const { changes, refusal } = await this.#check(declaration, 'everything');
      const touched = changes.flatMap(({ subjects }) => subjects);
      const cause = refusal ?? (touched.length === 0 ? undefined : restraintOn(status(), touched, host));
      if (cause !== undefined) return `it cannot take revision ${fleet.revision}: ${cause}`;
    }
    await rollouts.obey({ kind: 'follow', host, fleet, declaration, catchesUp, backAgoMs });
    // The next survey must see the instances that this record adds.
    await rollouts.settled();
    return undefined;
  }

  async #watch(after: number): Promise<HostAnswers['watch']> {
    const { clock, journal, rollouts } = this.#options;
    await new Promise<void>((resolve) => {
      const timer = clock.after(WATCH_MS, resolve);
      void journal.reportAfter(after).then(() => resolve(timer.cancel()));
    });
    const { sequence, restraint, waitingFor, leftMs, isPausing } = journal.report;
    return { sequence, isAttempting: rollouts.standing().isAttempting, progress: { restraint, waitingFor, leftMs, isPausing } };
  }
}
