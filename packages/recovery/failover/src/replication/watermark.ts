// The watermark is the position up to which a primary is known to have acknowledged writes. Every agent keeps it on its own disk,
// and the record has it as of its last change. A copy that should reach it and does not has lost writes.
import type { Millis } from '@reknit/base';
import type { Observation, Position } from '@reknit/model';
import { isWithin, mayHoldAnything, reaches } from './extent.js';
import { reliesOnWitness } from './promotions.js';
import type { Watermark } from './record.js';
import type { Term } from './state.js';
import type { Step } from './step.js';

const SAVE_EVERY_MS: Millis = 1000;
/** A watermark is reported every second and saved every second, so those of two running agents differ by less than this. */
const WITNESS_LAG_MS_MAX: Millis = 3000;

const isLater = (first: Watermark, second: Watermark): boolean =>
  (first.epoch - second.epoch || first.position.offset - second.position.offset) > 0;

/** Returns the highest that this agent knows of, from its memory, the record and all reports. */
export function highestWatermark(step: Step, dataset: string | undefined): Watermark | undefined {
  let highest: Watermark | undefined;
  for (const each of [step.self.watermark, step.record?.watermark, ...step.view.reports.map(({ report }) => report.watermark)])
    if (each !== undefined && each.dataset === dataset && (highest === undefined || isLater(each, highest))) highest = each;
  return highest;
}

export function raiseWatermark({ self, view }: Step, term: Term, observation: Observation): void {
  const { dataset, epoch, incarnation } = term.record;
  const isServing = term.isPromoted && term.handOver === undefined && observation.role === 'primary';
  const position = isServing && observation.incarnation === incarnation ? acknowledgedBy(term, observation) : undefined;
  if (position === undefined || dataset === undefined) return;
  const next: Watermark = { dataset, epoch, position, writtenAt: Math.round(view.wall) };
  const { watermark } = self;
  if (watermark?.epoch !== epoch || isLater(next, watermark)) self.watermark = next;
}

function acknowledgedBy({ record, joining }: Term, { extent, replicas, synchronous = [] }: Observation): Position | undefined {
  const awaited = [...synchronous, ...[record.synchronous, joining ?? []].flat().map(({ name }) => name)];
  if (extent === undefined || (awaited.length === 0 && record.mode === 'strict')) return undefined;
  const confirmed = awaited.map((name) => {
    const replica = replicas?.find((each) => each.name === name);
    return replica === undefined || replica.mayEndInRecord === true ? -1 : replica.offset;
  });
  const offset = Math.min(extent.position.offset, ...confirmed);
  return offset < (extent.ancestors.at(-1)?.offset ?? 0) ? undefined : { history: extent.position.history, offset };
}

/** The watermark may have moved on by the time that a late volume is judged. */
function witnessPromotion(step: Step): void {
  const { watermark, memory } = step.self;
  const { promotions = [] } = step.record ?? {};
  const last = promotions.at(-1);
  if (last?.needsWitness !== true || last.fork === undefined || memory.witnessed === last.epoch) return;
  const agrees = watermark !== undefined && watermark.epoch < last.epoch && isWithin(watermark.position, [last.fork]);
  // A watermark that an earlier promotion had reached says nothing about this one, so it counts as none.
  const forks = promotions.slice(0, -1).flatMap(({ fork }) => fork ?? []);
  const telling = watermark !== undefined && isWithin(watermark.position, forks) ? undefined : watermark;
  if (agrees || reliesOnWitness(last, telling, memory.clearedIn)) step.remember({ witnessed: last.epoch });
}

/**
 * Returns another instance that shows that this copy has not gone back: its agent and its data were current when the last primary
 * stopped, and it knows of no write that this copy lacks. One that was down before that would agree with any later snapshot.
 */
export function findWitness(step: Step, { dataset, extent }: Observation): string | undefined {
  const { record, self } = step;
  const highest = highestWatermark(step, dataset);
  const isOfLastTerm = (each: Watermark | undefined): each is Watermark =>
    each !== undefined && each.dataset === dataset && each.epoch === record?.epoch;
  if (extent === undefined || !isOfLastTerm(self.watermark) || !isOfLastTerm(highest) || !reaches(extent, highest.position))
    return undefined;
  return step.others.find(({ name }) => {
    const [watermark, copy] = [step.freshReport(name)?.watermark, step.freshObservation(name)];
    if (!isOfLastTerm(watermark) || copy?.extent === undefined || copy.dataset !== dataset || mayHoldAnything(copy)) return false;
    const wasCurrent = reaches(copy.extent, highest.position) || highest.writtenAt - watermark.writtenAt <= WITNESS_LAG_MS_MAX;
    return wasCurrent && reaches(extent, copy.extent.position);
  })?.name;
}

/** A replica keeps the watermark of an earlier epoch until it streams again, because its tail is judged by that. */
export function hearWatermark(step: Step): void {
  const { self, record, current, now } = step;
  witnessPromotion(step);
  const heard = record && step.heardFrom(record.primary)?.report.watermark;
  if (heard !== undefined && heard.epoch === record?.epoch) {
    const follows = current?.isStreaming === true && self.following?.epoch === heard.epoch;
    // After the loss of the record, two primaries may have had the same epoch.
    const own = self.watermark?.position.history === heard.position.history ? self.watermark : undefined;
    if (own?.epoch === heard.epoch ? isLater(heard, own) : follows) self.watermark = heard;
  }
  if (self.watermark === self.memory.watermark || now - self.watermarkSavedAt < SAVE_EVERY_MS) return;
  self.watermarkSavedAt = now;
  step.remember({ watermark: self.watermark });
}
