// Counts the unplanned outages of a database in its record, also those that end with a promotion in place, and leads the role away
// from an instance that keeps failing. That happens only where it loses nothing, and nothing moves back by itself.
import { DROPOUTS_MIN, OUTAGES_MIN, seriesOf, withFailure } from '@reknit/model';
import type { OutagesReport } from './contract.js';
import { inspectionOf } from './inspection.js';
import { type Election, type Outage, type RoleRecord, recentFailovers } from './record.js';
import type { Step } from './step.js';
import { lostByChange } from './unreplicated.js';

/** One host's word never moves a primary. */
const WITNESSES_MIN = 2;

function recentOutages({ view }: Step, { outages = [] }: RoleRecord): readonly Outage[] {
  return seriesOf(outages, view.wall) === undefined ? [] : outages;
}

/** Returns the record that opens an election after a failure. A term that has never served continues the last outage. */
export function afterOutage(step: Step, record: RoleRecord, election: Election): RoleRecord {
  if (record.phase !== 'serving') return { ...record, phase: 'electing', election };
  const outages = withFailure(record.outages ?? [], { name: record.primary, at: Math.round(step.view.wall) });
  const counted: RoleRecord = { ...record, phase: 'electing', election, outages, lastOutage: election.text };
  // A primary that has stopped in order may still have data that do not replicate.
  const yields = election.awaitsPrimary === true && election.isFinal !== true && hasSteadySuccessor(step, counted);
  return yields ? { ...counted, election: { ...election, cause: 'fault', awaitsPrimary: undefined } } : counted;
}

/** After a series of outages, a replica that has every acknowledged write may take over without an operator. */
function hasSteadySuccessor(step: Step, record: RoleRecord): boolean {
  const { restraint, settings, wall } = step.view;
  if (recentOutages(step, record).length < OUTAGES_MIN) return false;
  if (restraint !== undefined || recentFailovers(record, wall).length >= settings.failoversMax) return false;
  return record.synchronous.some(({ name }) => isSteady(step, record, name));
}

/** The instance has not failed as the primary, no third host has lost contact with it, and nothing forbids its promotion. */
function isSteady(step: Step, record: RoleRecord, name: string): boolean {
  const { report } = step.heardFrom(name) ?? {};
  if (report === undefined || report.restraint !== undefined) return false;
  return dropoutsOf(step, name).length === 0 && recentOutages(step, record).every((each) => each.name !== name);
}

/** Returns the count of each other host that has lost contact with the instance's host, the highest first. */
function dropoutsOf({ view: { settings, dropouts = [] } }: Step, name: string): readonly number[] {
  const { host } = settings.peers.find((each) => each.name === name) ?? {};
  return dropouts.flatMap((each) => (each.host === host ? each.count : [])).sort((left, right) => right - left);
}

export interface Departure {
  readonly text: string;
  /** It changes with each further failure. */
  readonly key: string;
  /** The replicas to which a switchover would lose nothing, not even data or settings that do not replicate. */
  readonly to: readonly string[];
}

/** Returns why the primary should hand its role over although it serves. */
export function departureOf(step: Step, record: RoleRecord): Departure | undefined {
  const outages = recentOutages(step, record).filter(({ name }) => name === step.name).length;
  const dropouts = dropoutsOf(step, step.name)[WITNESSES_MIN - 1] ?? 0;
  if (outages < OUTAGES_MIN && dropouts < DROPOUTS_MIN) return undefined;
  const what = outages >= OUTAGES_MIN ? `has failed ${outages} times` : `has been out of reach ${dropouts} times`;
  const to = step.promotable.map(({ name }) => name).filter((name) => isSteady(step, record, name) && hasAll(step, name));
  return { text: `${step.label(step.name)} ${what} within ten minutes`, key: `${outages} ${dropouts}`, to };
}

/** What has not been inspected may differ. */
function hasAll(step: Step, name: string): boolean {
  const [own, other] = [inspectionOf(step), step.freshReport(name)?.inspection];
  return own !== undefined && other !== undefined && lostByChange(own, [other]).length === 0;
}

export function outagesReport({ record, view }: Step): OutagesReport | undefined {
  const { outages = [], lastOutage = '' } = record ?? {};
  const series = outages.length < OUTAGES_MIN ? undefined : seriesOf(outages, view.wall);
  return series && { ...series, names: [...new Set(outages.map(({ name }) => name))], last: lastOutage };
}
