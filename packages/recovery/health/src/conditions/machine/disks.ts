// Words a disk that is in trouble. diagnose/causes/disk-history.ts has the thresholds.
import { shellWord } from '@reknit/base';
import { type Coded, type Said, say } from '@reknit/base/codes';
import { type DiskReport, describeAge, formatBytes } from '@reknit/model';
import { type MachineFinding, reasonFrom } from './finding.js';

export function findingOfDisk(disk: DiskReport): MachineFinding {
  const { name, path, trouble, unit, components, forMs, leftMs, mounts } = disk;
  const isReadOnly = trouble === 'read-only';
  const causeName = isReadOnly ? 'read-only-mount' : unit === 'bytes' ? 'disk-full' : 'inodes-exhausted';
  return {
    ...{ kind: 'disk', name, components, forMs, leftMs },
    state: isReadOnly || trouble === 'full' ? 'down' : 'degraded',
    reason: isReadOnly
      ? reasonFrom(say('disk.read-only'), say('fix.disk.read-only'))
      : reasonFrom(sayShortage(disk), sayConsumer(disk), sayStep(disk)),
    next: isReadOnly ? 'dmesg --level=err,crit' : `du -x ${unit === 'bytes' ? '-h' : '--inodes'} -d 2 ${shellWord(path)}`,
    isNamedBy(cause): boolean {
      const named = mountsIn(cause);
      return cause.name === causeName && (named.length === 0 || named.some((mount) => mounts.includes(mount)));
    },
  };
}

/** A chain has the finding of its last link among its values. */
function mountsIn({ values = {} }: Coded): readonly string[] {
  if (typeof values.mount === 'string') return [values.mount];
  return typeof values.cause === 'object' ? mountsIn(values.cause as Coded) : [];
}

const sayAmount = (unit: DiskReport['unit'], amount: number): Said | string =>
  unit === 'bytes' ? formatBytes(amount) : say('disk.inodes', { count: amount });

function sayShortage({ trouble, unit, leftMs, ...disk }: DiskReport): Said {
  const room = { free: unit === 'bytes' ? formatBytes(disk.free) : disk.free, total: sayAmount(unit, disk.total) };
  if (trouble === 'full') return say(unit === 'bytes' ? 'disk.full' : 'disk.no-inodes', room);
  if (trouble !== 'filling') return say('disk.low', room);
  return leftMs === undefined ? say('disk.slowed', room) : say('disk.filling', { duration: describeAge(leftMs), ...room });
}

function sayConsumer({ consumer, unit }: DiskReport): Said | undefined {
  if (consumer === undefined) return undefined;
  const { path, amount, isGrowing, holder } = consumer;
  if (amount === undefined) return say('disk.crowded', { path });
  const what = say(isGrowing ? 'disk.grows' : 'disk.holds', { path, amount: sayAmount(unit, amount) });
  return holder === undefined ? what : say('disk.held-open', { what, holder });
}

function sayStep({ consumer, unit }: DiskReport): Said {
  if (consumer?.holder !== undefined && consumer.path.endsWith(' (deleted)'))
    return say('fix.disk.deleted', { holder: consumer.holder });
  return say(unit === 'bytes' ? 'fix.disk.bytes' : 'fix.disk.inodes');
}
