// A rollback restores programs and settings. It neither ends the backup of a database, nor sends it to an earlier place or key.
import { frontsOf } from '@reknit/config';
import type { ProcessComponent } from '@reknit/kinds';
import { areSameComponents } from '../desired/same-components.js';

type Components = readonly ProcessComponent[];

/** With these, PostgreSQL feeds a backup that the user runs. */
const ARCHIVE_SETTING = /^archive_(mode|command|library)$/i;

/** @param present the first component of a name counts */
export function withPresentBackups(earlier: Components, present: Components): Components {
  return earlier.map((old) => {
    const now = present.find(({ name, driver }) => name === old.name && driver === old.driver);
    return now?.replication === undefined ? old : withBackupOf(now, old);
  });
}

/** Names the databases with a backup that `earlier` lacks, and whatever else it lacks of their fronts and dependencies. */
export function keptForBackups(earlier: Components, present: Components): readonly string[] {
  const later = present.filter(({ name }) => earlier.every((old) => old.name !== name));
  // Iterating over a set also visits what is added meanwhile, which finds the indirect dependencies.
  const kept = new Set(later.filter((each) => each.backup !== undefined || archiveSettingsOf(each).length > 0));
  for (const component of kept) {
    const needs = [...component.policy.dependsOn, ...frontsOf(component).map(({ name }) => name)];
    for (const each of later) if (needs.includes(each.name)) kept.add(each);
  }
  return [...kept].map(({ name }) => name);
}

function withBackupOf(now: ProcessComponent, { backup: _, ...old }: ProcessComponent): ProcessComponent {
  const { backup: __, settings: given, ...fields } = old.kind?.settings ?? {};
  const others = Object.entries(given ?? {}).filter(([name]) => !ARCHIVE_SETTING.test(name));
  const hasArchive = [old, now].some((each) => archiveSettingsOf(each).length > 0);
  const settings = hasArchive ? Object.fromEntries([...others, ...archiveSettingsOf(now)]) : given;
  const backup = now.backup && { backup: now.backup };
  const kind = old.kind && { ...old.kind, settings: { ...fields, ...(settings !== undefined && { settings }), ...backup } };
  const restored = { ...old, ...backup, ...(kind && { kind }) };
  // Its earlier digest would count as a change.
  return areSameComponents([restored], [now]) ? now : restored;
}

const archiveSettingsOf = ({ kind, replication }: ProcessComponent): readonly (readonly [string, unknown])[] =>
  Object.entries((replication && kind?.settings.settings) ?? {}).filter(([name]) => ARCHIVE_SETTING.test(name));
