// The test of one frozen set.
import { globSync } from 'node:fs';
import { FLOOR_LEVEL, newestLevel } from '@reknit/base';
import { verifySnapshotFile } from '@reknit/etcd-snapshot/node';
import type { RoleRecord } from '@reknit/failover';
import type { Incident } from '@reknit/model';
import { expect, test } from 'vitest';
import { LAUNCHER } from '../support/reknit-command.js';
import type { Content } from './inside/content.js';
import type { Findings } from './inside/open.js';
import { Sandbox } from './sandbox.js';
import { type FrozenSet, isInStateFiles, recordedIn, stateFilesIn, unpack } from './sets.js';

/** The new agents have continued the record. Had they not read it, they would have begun another. */
export function expectUnbroken(roles: readonly RoleRecord[]): void {
  expect(roles.map(({ version }) => version)).toEqual(roles.map((_, at) => at + 1));
  const epochs = roles.map(({ epoch }) => epoch);
  expect(epochs).toEqual(epochs.toSorted((left, right) => left - right));
  expect(new Set(roles.flatMap(({ dataset }) => dataset ?? [])).size).toBe(1);
}

/** A newer version may add fields to an incident, and goes on with one that is open. */
function expectKept(recorded: Incident, found: Incident | undefined): void {
  const { id, subject, cause, history } = recorded;
  // Versions up to 0.4.0 have named the kind of a problem only in the text.
  if (cause.evidence?.startsWith('outage: ')) expect(found?.cause).toMatchObject({ problem: 'outage' });
  if (recorded.phase.kind === 'resolved') expect(found).toMatchObject(recorded);
  else expect({ ...found, history: found?.history.slice(0, history.length) }).toMatchObject({ id, subject, cause, history });
}

/** The auditor came just before the restored moment, and users reach a backup only with its next snapshot. */
const isSettled = (line: string): boolean => !line.includes('audit');

export function testOpening(sets: readonly FrozenSet[]): void {
  for (const { name, level } of sets)
    test(`${name} opens whole after its crash, and its backups restore`, async () => {
      const { backup, incidents, ...recorded } = recordedIn<Content>(name);
      using sandbox = new Sandbox();
      unpack(name, sandbox.project);
      const [lastWrite] = /written last-\w/.exec(recorded.groups.default!.keys.join())!;
      expect(stateFilesIn(sandbox.project)).not.toEqual([]);
      expect(isInStateFiles(sandbox.project, lastWrite), 'the last writes are only in the log').toBe(false);

      const { opened, restored, ...found }: Findings = JSON.parse(await sandbox.run('open.ts', name, LAUNCHER));

      expect(opened).toMatchObject(recorded);
      for (const incident of incidents)
        expectKept(
          incident,
          opened.incidents.find(({ id }) => id === incident.id),
        );
      if (recorded.notes !== undefined) expectUnbroken(found.roles!);
      expect(found.level).toBe(newestLevel());
      const [wayBack] = globSync(`${sandbox.project}/*/n*/before-upgrade-level-${level}.db`);
      expect(wayBack !== undefined, 'a snapshot was saved before the level rose').toBe(level < FLOOR_LEVEL);
      if (wayBack !== undefined) expect((await verifySnapshotFile(wayBack)).keys).toBe(recorded.groups.default!.keys.length);
      expect(found.greetings).toEqual(recorded.history === undefined ? ['second'] : ['second', 'first']);

      expect(restored.groups).toEqual(backup?.groups);
      expect(restored.users?.filter(isSettled)).toEqual(recorded.users?.filter(isSettled));
      const { default: _, ...shards } = backup?.groups ?? {};
      expect(restored.keyspace ?? []).toEqual(Object.values(shards));
      expect(restored.notes).toEqual(level >= 6 ? recorded.notes : undefined);
    });
}
