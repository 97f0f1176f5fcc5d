// The test of one frozen set.
import { existsSync, readFileSync } from 'node:fs';
import { newestLevel } from '@reknit/base';
import { expect, test } from 'vitest';
import { LAUNCHER } from '../support/reknit-command.js';
import type { Content } from './inside/content.js';
import type { Findings } from './inside/open.js';
import { Sandbox } from './sandbox.js';
import { dataFile, type FrozenSet, isInStateFiles, stateFilesIn, unpack } from './sets.js';

export function testOpening(sets: readonly FrozenSet[]): void {
  test.for(sets.map(({ name }) => name).filter((name) => existsSync(dataFile(`${name}.json`))))(
    '%s opens whole after its crash, and its backups restore',
    async (name) => {
      const { backup, incidents, history, ...recorded }: Content = JSON.parse(readFileSync(dataFile(`${name}.json`), 'utf8'));
      using sandbox = new Sandbox();
      unpack(name, sandbox.project);
      const [lastWrite] = /written last-\w/.exec(recorded.groups.default!.keys.join())!;
      expect(stateFilesIn(sandbox.project)).not.toEqual([]);
      expect(isInStateFiles(sandbox.project, lastWrite), 'the last writes are only in the log').toBe(false);

      const { opened, level, greetings, restored }: Findings = JSON.parse(await sandbox.run('open.ts', name, LAUNCHER));

      // A newer version may add fields to a record.
      expect(opened).toMatchObject(recorded);
      for (const [host, entries] of Object.entries(history ?? {})) expect(opened.history?.[host], host).toMatchObject(entries);
      for (const incident of incidents) {
        const found = opened.incidents.find(({ id }) => id === incident.id);
        if (incident.phase.kind === 'resolved') expect(found).toMatchObject(incident);
        else {
          // The new agent goes on with an open incident.
          const { id, subject, cause, history: phases } = incident;
          expect({ ...found, history: found?.history.slice(0, phases.length) }).toMatchObject({
            id,
            subject,
            cause,
            history: phases,
          });
        }
      }
      expect(level).toBe(newestLevel());
      expect(greetings).toEqual(history === undefined ? ['second'] : ['second', 'first']);

      expect(restored.groups).toEqual(backup?.groups);
      expect(restored.users).toEqual(recorded.users);
      const { default: _, ...shards } = backup?.groups ?? {};
      expect(restored.keyspace ?? []).toEqual(Object.values(shards));
      expect(restored.notes).toEqual(sets.find((set) => set.name === name)!.level >= 6 ? recorded.notes : undefined);
    },
  );
}
