// What an operator can do for a database whose data are gone, older or damaged, and which has a backup. What loses least comes first.
import { isoTime } from '@reknit/base';
import type { Choice } from '@reknit/model';
import type { RoleReport } from '../replication/contract.js';
import { reaches } from '../replication/extent.js';
import { isEarlierCopy } from '../replication/generation.js';
import { isSuperseded, type RoleRecord } from '../replication/record.js';
import type { BackupDriver, Survey } from './driver.js';
import type { BackupMemory } from './report.js';

/** `superseded` data are from before a restore, and `earlier` ones from before any other new history of the database. */
export type Shortfall = 'gone' | 'older' | 'damaged' | 'superseded' | 'earlier';

/** How far the backup reaches. Both times are absent if it holds nothing. */
export type Reach =
  | { readonly until?: number | undefined; readonly verifiedUntil?: number | undefined }
  /** Why that is not known. */
  | { readonly unknown: string };

/** Older or damaged data are judged only for the only copy, because any other one may have more than the backup. */
export function shortfallOf({ observation, declared, watermark, kept }: RoleReport, record?: RoleRecord): Shortfall | undefined {
  if (observation === undefined || kept !== undefined) return undefined;
  const { data, dataset, isDamaged, extent } = observation;
  if (data === 'absent' || data === 'empty') return 'gone';
  if (declared.length > 1) return undefined;
  if (isSuperseded(record, observation)) return 'superseded';
  if (isEarlierCopy(dataset, record?.dataset)) return 'earlier';
  if (isDamaged === true) return 'damaged';
  const isComparable = extent !== undefined && watermark !== undefined && watermark.dataset === dataset;
  return isComparable && !reaches(extent, watermark.position) ? 'older' : undefined;
}

export function reachOf(
  { backups, ranges }: Survey,
  memory: BackupMemory | undefined,
  { isContinuous }: Pick<BackupDriver, 'isContinuous'>,
): Reach {
  const { time } = backups.find(({ id }) => memory?.doubt === undefined && id === memory?.verified?.backup) ?? {};
  // A log continues the verified backup up to its next gap.
  const range = time === undefined || !isContinuous ? undefined : ranges.find(({ from, to }) => from <= time && time <= to);
  return { until: ranges.at(-1)?.to, verifiedUntil: range?.to ?? time };
}

const PUT_BACK: Choice = { text: 'put back the data on which it last ran' };

/** Returns nothing if the backup is known to be empty, because there is no choice then. */
export function choicesFor(shortfall: Shortfall, { component, observation }: RoleReport, reach: Reach): readonly Choice[] {
  const restores = restoresOf(component, reach);
  if (restores.length === 0) return [];
  if (shortfall === 'gone') return [...restores, { text: 'start empty and lose all data, by approving the plan' }];
  if (shortfall === 'damaged') return [...restores, { text: 'repair its files by hand' }];
  if (shortfall === 'superseded') return [...restores, PUT_BACK];
  if (shortfall === 'earlier')
    return [...restores.map((each) => ({ ...each, text: `move these data away, and ${each.text}` })), PUT_BACK];
  const until = observation?.extent?.writtenAt;
  const present: Choice = { text: 'go on with the present data, by approving the plan', until };
  const isBetter = (restore: Choice): boolean => until === undefined || restore.until === undefined || restore.until > until;
  return [...restores.filter(isBetter), present, ...restores.filter((each) => !isBetter(each))];
}

function restoresOf(component: string, reach: Reach): readonly Choice[] {
  if ('unknown' in reach)
    return [{ text: `look at its backup, which ${reach.unknown}`, command: `reknit backup list --component ${component}` }];
  const { until, verifiedUntil } = reach;
  if (until === undefined) return [];
  const command = `reknit restore --component ${component}`;
  if (verifiedUntil === until) return [{ text: 'restore its verified backup', until, command }];
  const newest = { text: 'restore its newest backup, which has not passed a test restore', until, command };
  if (verifiedUntil === undefined) return [newest];
  const to = isoTime(verifiedUntil);
  return [newest, { text: 'restore its newest verified backup', until: verifiedUntil, command: `${command} --to ${to}` }];
}
