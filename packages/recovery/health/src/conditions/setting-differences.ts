// Compares the settings in force on the instances of a database. One that differs changes at the next failover.

import { ownValue } from '@reknit/base';
import { type Message, say } from '@reknit/base/codes';
import type { Inspection } from '@reknit/model';

type Instance = Pick<Inspection, 'settings'> & { readonly label: string };

const namesIn = (instances: readonly Pick<Inspection, 'settings'>[]): readonly string[] =>
  [...new Set(instances.flatMap(({ settings }) => Object.keys(settings)))].sort();

/** Returns texts such as `work_mem differs: 8MB (db-1), the default (db-2, db-3)`. */
export function differingSettings(instances: readonly Instance[]): readonly string[] {
  return namesIn(instances).flatMap((name) => {
    const labels = new Map<string, readonly string[]>();
    for (const { label, settings } of instances) {
      const value = (ownValue(settings, name) ?? 'the default') || 'empty';
      labels.set(value, [...(labels.get(value) ?? []), label]);
    }
    const values = [...labels].map(([value, each]) => `${value} (${each.join(', ')})`);
    return values.length < 2 ? [] : [`${name} differs: ${values.join(', ')}`];
  });
}

/** An instance that lacks one of these archives nothing as the primary. Their values may differ by host. */
const ARCHIVE_SETTINGS = ['archive_mode', 'archive_command', 'archive_library'];

/** Returns a problem if only some instances are set up for an archive, as after ALTER SYSTEM on one of them. */
export function partialArchive(instances: readonly Instance[]): readonly Message[] {
  const names = ARCHIVE_SETTINGS.filter((name) => new Set(instances.map(({ settings }) => name in settings)).size > 1);
  const lacking = instances.filter(({ settings }) => names.some((name) => !(name in settings))).map(({ label }) => label);
  if (lacking.length === 0) return [];
  return [say('database.partial-archive', { instances: lacking.join(' or '), settings: names.join(' and ') })];
}
