// The kill switch is a file: `touch DIR/agent/kill-switch` sets it, and removing the file releases it. Any entry of that
// name sets it, even a directory or a dangling link. It counts as released only if its absence is certain.
import { lstatSync } from 'node:fs';
import type { KillSwitchReader } from '@reknit/recovery';

export const killSwitchFile = (path: string): KillSwitchReader => ({
  path,
  read: () => {
    try {
      lstatSync(path);
      return 'present';
    } catch (error) {
      return error instanceof Error && 'code' in error && error.code === 'ENOENT' ? 'absent' : 'unreadable';
    }
  },
});
