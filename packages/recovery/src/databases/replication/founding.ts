// Finds the first primary of a database that has no record. Nothing then proves that an instance which does not report is fenced, or
// that it has no data.
import type { Wording } from '@reknit/base/codes';
import type { Observation } from '../../model/replication-driver.js';
import { ASK_OPERATOR_AFTER_MS, ballotOf, loadingPeer, planOf, take, takeIfApproved, UNKNOWN_ELECTION } from './election.js';
import type { Ballot } from './eligibility.js';
import { describeExtent, isAhead, reaches } from './extent.js';
import { newestGeneration } from './generation.js';
import { rankCandidates } from './ranking.js';
import { mayBePrimary, type Step } from './step.js';

interface Holder extends Observation {
  readonly name: string;
}

/** @returns why this instance is not promoted now */
export function foundOrRecover(step: Step, current: Observation): Wording | undefined {
  const { self, view } = step;
  const { seen: all } = ballotOf(step, current, undefined);
  const seen = new Map([...all].filter(([name]) => !view.undeclared.includes(name)));
  const obstacle = obstacleAmong(step, seen);
  if (obstacle !== undefined) return obstacle;
  const holders = [...seen].flatMap(([name, each]): Holder[] =>
    each?.data === 'present' || each?.data === 'broken' ? [{ ...each, name }] : [],
  );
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
  const { settings, component } = step.view;
  const present = holders.filter(({ data }) => data === 'present');
  // An older agent reports neither that it loads nor a scan.
  const unread = present.find(
    ({ name, role, isScanned }) =>
      role === 'stopped' && isScanned !== true && (name === step.name || step.freshReport(name)?.isLoading !== undefined),
  );
  if (present.length > 1 && unread !== undefined) return `it waits for the position of ${step.label(unread.name)}`;
  if (settings.adopt === undefined) return advise(step, holders);
  const named = holders.find(({ name }) => name === settings.adopt);
  if (named === undefined)
    return `replication.adopt names ${step.label(settings.adopt)}, which has no data: correct  data: , or remove  adopt: , or bring a backup back with  reknit restore --component ${component}`;
  const isBetter = ({ dataset = '', extent }: Holder): boolean =>
    dataset === named.dataset
      ? isAhead(extent, named.extent) || (named.isDamaged === true && named.extent === undefined && extent !== undefined)
      : newestGeneration(named.dataset, [dataset]) === dataset;
  if (holders.some(isBetter))
    return `replication.adopt names ${step.label(named.name)}, which lacks writes that another copy has; ${advise(step, holders)}`;
  if (named.name !== step.name) return `${step.label(named.name)} goes first`;
  return take(step, { grounds: 'adopted', founds: true }, current, undefined);
}

/** It names a copy only if that has all that the others have. */
function advise(step: Step, holders: readonly Holder[]): string {
  const hasAllOf = (own: Holder, other: Holder): boolean => {
    if (own === other || other.data === 'broken') return true;
    if (own.dataset !== other.dataset)
      return own.dataset !== undefined && newestGeneration(other.dataset, [own.dataset]) === own.dataset;
    return (
      own.extent !== undefined &&
      other.hasOutsideWrites !== true &&
      (other.extent === undefined ? other.isDamaged === true : reaches(own.extent, other.extent.position))
    );
  };
  const complete = holders.filter((own) => holders.every((other) => hasAllOf(own, other)));
  // Only a copy that was stopped as the primary has a position, and it may have data that do not replicate.
  const best = complete.find(({ position }) => position !== undefined) ?? complete[0];
  if (best === undefined) {
    const places = holders.map(({ name, extent }) => `${step.label(name)} is at ${describeExtent(extent)}`);
    return `several instances have data, and none is known to have all that the others have (${places.join('; ')}): name the right one in replication.adopt, and the others are kept`;
  }
  return holders.length === 1
    ? `${step.label(best.name)} has data that Reknit did not create: declare  replication.adopt: ${best.name} , or use an empty directory`
    : `${step.label(best.name)} has the most advanced copy of data that Reknit has no record of: declare  replication.adopt: ${best.name}`;
}

/** The store has lost the record. */
function recover(step: Step, ballot: Ballot, current: Observation): Wording | undefined {
  const { self, now } = step;
  const ranking = rankCandidates(ballot);
  const own = ranking.find(({ name }) => name === step.name)!;
  const since = self.known?.since ?? now;
  const isEarly = now - since < ASK_OPERATOR_AFTER_MS || loadingPeer(step) !== undefined;
  if (own.fitness === 'unfit' || ranking[0] !== own || isEarly) return `it ${own.why}`;
  const opening = { epoch: self.memory.epoch + 1, election: UNKNOWN_ELECTION, isInPlace: false, onset: since };
  return takeIfApproved(step, own, current, planOf(step, opening, own, ranking));
}
