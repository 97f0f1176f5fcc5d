import { readFileSync } from 'node:fs';
import { pathToFileURL } from 'node:url';
import { createClient } from '@reknit/client';
import { expect, test } from 'vitest';
import { stored, useBackupBench, WRITER } from '../support/backup-bench.js';
import { Load } from '../support/backup-load.js';
import { startMembers } from '../support/members.js';
import { expectFailure } from '../support/reknit-command.js';
import { releasedLauncher } from '../support/released-version.js';

export function testMixedBackup(commit: string): void {
  const released = releasedLauncher(commit);

  test.runIf(released)(
    'this version and a release continue and restore the backup of each other, and several hosts get the same bytes',
    async () => {
      const { bench, answer } = useBackupBench();
      const packages = new URL('../../packages/', import.meta.url).href;
      // That release had no folder for the packages of the store.
      bench.write(
        'released.mjs',
        WRITER.replace(`${packages}store/`, packages).replaceAll(packages, new URL('../../', pathToFileURL(released!)).href),
      );
      const cluster = await startMembers(1);
      await using client = createClient({ endpoints: cluster.endpoints, timeoutMs: 120_000 });
      const load = new Load();
      const place = ['--storage', 'mixed', '--key-file', 'key'];
      for (const script of ['released.mjs', 'writer.mjs', 'released.mjs']) {
        const writer = bench.startScript(script, 'mixed', cluster.endpoints.join());
        await stored(writer, load.revision);
        await stored(writer, await load.run(client, 10));
        await writer.kill();
        expect(await bench.startScript(released!, 'backup', 'extract', 'old.db', ...place).ended()).toMatchObject({ code: 0 });
        expect(answer('backup', 'backup', 'extract', 'new.db', ...place)).toMatchObject({
          revision: load.revision,
          warnings: [],
        });
        expect(readFileSync(bench.path('new.db')).equals(readFileSync(bench.path('old.db')))).toBe(true);
      }
      expect(answer('backup', 'backup', 'list', ...place)).toMatchObject({
        branches: [{ lastRevision: load.revision }],
        strangers: [],
      });

      const members = ['--initial-cluster', 'a=http://127.0.0.1:1,b=http://127.0.0.1:2'];
      const restore = ['restore', '--from', 'mixed', '--key-file', 'key', ...members, '--name', 'a', '--data-dir', 'host-a'];
      const relative = bench.run(...restore, '--to', '1ms');
      expectFailure(relative, 2, `--revision ${load.revision} --branch 1-`);
      const first = answer('restore', ...restore) as { backup: { othersCommand: string }; snapshot: object };
      const other = first.backup.othersCommand.replace('NAME', 'b').replace('host-a', 'host-b').split(' ').slice(1);
      expect(answer('restore', ...other).snapshot).toEqual(first.snapshot);
    },
  );
}
