// Checks `replication.adopt` against the data, and advises which copy it should name.
import { type Message, say } from '@reknit/base/codes';
import type { Observation } from '@reknit/model';
import { type Ballot, classify } from './ballot.js';
import { mayAdoptBeside, type Verdict } from './eligibility.js';
import { describeExtent, isAhead, reaches } from './extent.js';
import { newestGeneration } from './generation.js';
import { isSuperseded } from './record.js';
import type { Step } from './step.js';

export interface Holder extends Observation {
  readonly name: string;
}

export const holdersAmong = (seen: Ballot['seen']): readonly Holder[] =>
  [...seen].flatMap(([name, each]) => (each?.data === 'present' || each?.data === 'broken' ? [{ ...each, name }] : []));

/** Returns undefined if `replication.adopt` names one of these copies, and no other one is known to be better. */
export function whyNotAdopted(step: Step, holders: readonly Holder[]): string | undefined {
  const { settings, component } = step.view;
  const present = holders.filter(({ data }) => data === 'present');
  const isScanning = (name: string): boolean =>
    name === step.name || (step.record === undefined && step.freshReport(name) !== undefined);
  const unread = present.find(({ name, role, isScanned }) => role === 'stopped' && isScanned !== true && isScanning(name));
  if (present.length > 1 && unread !== undefined) return `it waits for the position of ${step.label(unread.name)}`;
  if (settings.adopt === undefined) return advise(step, holders);
  const named = holders.find(({ name }) => name === settings.adopt);
  if (named === undefined)
    return `replication.adopt names ${step.label(settings.adopt)}, which has no data: correct  data: , or remove  adopt: , or bring a backup back with  reknit restore --component ${component}`;
  const isBetter = ({ dataset = '', extent }: Holder): boolean =>
    dataset === named.dataset
      ? isAhead(extent, named.extent) || (named.isDamaged === true && named.extent === undefined && extent !== undefined)
      : newestGeneration(named.dataset, [dataset]) === dataset;
  return holders.some(isBetter)
    ? `replication.adopt names ${step.label(named.name)}, which lacks writes that another copy has; ${advise(step, holders)}`
    : undefined;
}

/**
 * If the volumes are mounted only after an empty database was created below them, the agents remember that one, and the real data
 * count as foreign. Returns how to adopt them if nothing else can be promoted, and the objection to a plan that adopts a lesser copy.
 */
export function adviceOnForeignData(step: Step, ballot: Ballot, ranking: readonly Verdict[]): Message | undefined {
  const { record, dataset, seen, adopt } = ballot;
  if (dataset === undefined && record !== undefined) return undefined;
  const holders = holdersAmong(seen).filter((each) => each.data === 'present' && !isSuperseded(record, each));
  const foreign = holders.filter((each) => each.dataset !== dataset);
  const [best] = ranking;
  const mayHaveOwnData = [...seen.values()].includes(undefined) || !mayAdoptBeside(classify(ballot));
  const isStuck = best?.fitness === 'unfit' && !mayHaveOwnData;
  const isAdopting = best?.fitness !== 'unfit' && best?.grounds === 'adopted';
  if (!foreign.some(({ name }) => name === step.name) || !(isStuck || isAdopting)) return undefined;
  const named = holders.find(({ name }) => name === adopt);
  // The agent of a named copy that is not foreign here may remember another dataset, and then offers it.
  if (named !== undefined && named.dataset === dataset && named.isDamaged !== true) return undefined;
  const reason = foreign.some((each) => each === named) ? whyNotAdopted(step, foreign) : advise(step, foreign);
  return reason === undefined ? undefined : say('promotion.foreign-data', { reason });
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
