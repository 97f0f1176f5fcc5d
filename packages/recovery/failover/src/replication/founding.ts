// Finds the first primary of a database that has no record. Nothing then proves that an instance which does not report is fenced, or
// that it has no data.
import type { Wording } from '@reknit/base/codes';
import type { Observation } from '@reknit/model';
import { adviceOnForeignData, type Holder, holdersAmong, whyNotAdopted } from './adoption.js';
import type { Ballot } from './ballot.js';
import { contentOf, isOfDatabase, serverOf } from './copy-kinds.js';
import { ASK_OPERATOR_AFTER_MS, ballotOf, loadingPeer, planOf, take, takeIfApproved, UNKNOWN_ELECTION } from './election.js';
import { newestGeneration } from './generation.js';
import { rankCandidates } from './ranking.js';
import { expectedDataset } from './report.js';
import { mayBePrimary, type Step } from './step.js';

/** @returns why this instance is not promoted now */
export function foundOrRecover(step: Step, current: Observation): Wording | undefined {
  const { self, view } = step;
  const { seen: all } = ballotOf(step, current, undefined);
  const seen = new Map([...all].filter(([name]) => !view.undeclared.includes(name)));
  const obstacle = obstacleAmong(step, seen);
  if (obstacle !== undefined) return obstacle;
  const holders = holdersAmong(seen);
  // A restore needs a record, and its staged data stand in for those that `adopt` names.
  if (holders.length === 0 && self.restore !== undefined)
    return take(step, { grounds: 'founded', founds: true }, current, undefined);
  const [served] = [self, ...view.reports.map(({ report }) => report)].flatMap(({ watermark }) => watermark ?? []);
  // An epoch is also learnt from reports, so it can outlast every memory of the dataset.
  const isForgotten = (self.memory.dataset ?? served) === undefined && holders.every(({ role }) => role === 'stopped');
  const isNew = self.memory.epoch === 0;
  if (holders.length > 0 ? isNew || isForgotten : isNew && view.settings.adopt !== undefined)
    return adopt(step, holders, current);
  if (holders.length === 0 && served === undefined) {
    const [founder = step.name] = [...seen.keys()].filter((name) => mayBePrimary(view.settings, name));
    if (founder !== step.name) return `${step.label(founder)} goes first`;
    return take(step, { grounds: 'founded', founds: true }, current, undefined);
  }
  const datasets = holders.flatMap(({ dataset }) => dataset ?? []);
  const dataset = newestGeneration(self.memory.dataset ?? served?.dataset, datasets);
  return recover(step, { ...ballotOf(step, current, dataset), seen }, current);
}

/**
 * The record of a single machine knows nothing of the restores and failovers of a fleet that had its data meanwhile. So the machine
 * adopts what the fleet has given back, and nothing else. Data that it would start anyway are adopted once they have loaded.
 */
export function isGivenBack(step: Step, current: Observation): boolean {
  const { givenBack } = step.self.memory;
  if (givenBack === undefined || step.others.length > 0) return false;
  const content = contentOf(current, { record: step.record, dataset: givenBack });
  if (!isOfDatabase(content) || content.kind === 'damaged') return false;
  const server = serverOf(current);
  return server === 'detached' || server === 'resumable' || (server === 'stopped' && givenBack !== expectedDataset(step));
}

export const adoptOwnData = (step: Step, current: Observation): undefined =>
  take(step, { grounds: 'adopted', founds: true }, current, undefined);

function obstacleAmong(step: Step, seen: Ballot['seen']): string | undefined {
  const names = [...seen.keys()];
  const silent = names.find((name) => seen.get(name) === undefined);
  if (silent !== undefined)
    return `it waits for the report of ${step.label(silent)}${step.self.memory.epoch === 0 ? '' : '; if that host is lost for good, remove it from  hosts:'}`;
  const unfenced = names.find(
    (name) => step.freshReport(name)?.term !== undefined || ['primary', 'unmanaged'].includes(seen.get(name)!.role),
  );
  return unfenced && `another server uses the data or the port of ${step.label(unfenced)} and may take writes: stop it`;
}

/** No agent remembers the database, so only `replication.adopt` can say that these data are its own. */
function adopt(step: Step, holders: readonly Holder[], current: Observation): Wording | undefined {
  const objection = whyNotAdopted(step, holders);
  if (objection !== undefined) return objection;
  const { adopt: named = '' } = step.view.settings;
  if (named !== step.name) return `${step.label(named)} goes first`;
  return adoptOwnData(step, current);
}

/** The store has lost the record. */
function recover(step: Step, ballot: Ballot, current: Observation): Wording | undefined {
  const { self, now } = step;
  const ranking = rankCandidates(ballot);
  const own = ranking.find(({ name }) => name === step.name)!;
  const since = self.known?.since ?? now;
  const isEarly = now - since < ASK_OPERATOR_AFTER_MS || loadingPeer(step) !== undefined;
  const advice = isEarly ? undefined : adviceOnForeignData(step, ballot, ranking);
  if (advice !== undefined) return advice;
  if (own.fitness === 'unfit' || ranking[0] !== own || isEarly) return `it ${own.why}`;
  const opening = { epoch: self.memory.epoch + 1, election: UNKNOWN_ELECTION, isInPlace: false, onset: since };
  return takeIfApproved(step, own, current, planOf(step, opening, own, ranking));
}
