import { readdirSync, readlinkSync, realpathSync } from 'node:fs';

/** Names the files of a directory that this process has open, once for each descriptor. Linux appends " (deleted)" to removed ones. */
export function openFilesIn(directory: string): string[] {
  const prefix = `${realpathSync(directory)}/`;
  return readdirSync('/proc/self/fd')
    .map(targetOf)
    .flatMap((target) => (target.startsWith(prefix) ? [target.slice(prefix.length)] : []));
}

/** The descriptor of the listing itself is gone by now. */
function targetOf(descriptor: string): string {
  try {
    return readlinkSync(`/proc/self/fd/${descriptor}`);
  } catch {
    return '';
  }
}
