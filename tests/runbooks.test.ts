// Every fault class has a runbook, and the generated part of each runbook matches the catalogue.

import { existsSync, readdirSync, readFileSync } from 'node:fs';
import { join } from 'node:path';
import { CATALOGUE } from '@reknit/diagnosis';
import { CAUSES } from '@reknit/diagnosis/causes';
import { createNodeDriver } from '@reknit/members';
import { ACTIONS } from '@reknit/model';
import { createNodeRuntime } from '@reknit/runtime/node';
import { describe, expect, it } from 'vitest';
import { PROBLEM_KINDS } from '../packages/recovery/failover/src/backup/problem-kinds.js';
import { renderCauses, renderClass } from '../scripts/runbooks.mjs';

const root = join(import.meta.dirname, '..');
const read = (page: string): string => readFileSync(join(root, page), 'utf8');

const OF_DATABASES = ['failover.md', 'no-primary.md', 'writes-refused.md', 'cannot-fail-over.md', 'replica-missing.md'];
const PARTS = ['## What you do', '**Verify:**', '**Drill:**'];

describe.each(CATALOGUE)('the runbook of $name', (fault) => {
  const page = existsSync(join(root, fault.runbook)) ? read(fault.runbook) : '';

  it('says what the sources say (else: npm run docs)', () => {
    expect(fault.runbook).toBe(`docs/runbooks/${fault.name}.md`);
    expect(page).toContain(renderClass(fault));
  });

  it('tells a human what to do, how to verify it, and how to drill it', () => {
    for (const part of PARTS) expect(page).toContain(`\n${part}`);
  });
});

it.each([...OF_DATABASES, 'shard-lost.md'])('%s tells a human what to do, how to verify it, and how to drill it', (page) => {
  for (const part of PARTS) expect(read(`docs/runbooks/${page}`)).toContain(`\n${part}`);
});

it('the runbook of root causes says what the sources say (else: npm run docs)', () => {
  expect(read('docs/runbooks/root-causes.md')).toBe(renderCauses(CAUSES));
});

it('the runbook of the backup has a cure for every kind of problem', () => {
  for (const kind of PROBLEM_KINDS) expect(read('docs/runbooks/backup.md')).toContain(`\`${kind}\``);
});

it('the index names for each action of the ladders who can do it', () => {
  const runtime = createNodeRuntime({ log: { log: () => undefined } });
  const nodes = ['n1', 'n2'].map((name) => ({
    name,
    command: 'none',
    args: [],
    clientUrl: 'http://127.0.0.1:1',
    dataDir: 'none',
    logFile: 'none',
  }));
  const lastResort = { choose: () => undefined, prove: () => '' };
  const able = createNodeDriver({ runtime, nodes, secret: new Uint8Array(), lastResort }).actions?.('n1');
  const rows = [...read('docs/runbooks/README.md').matchAll(/^\| `([a-z-]+)` \| [^|]+ \| ([^|]+) \|$/gm)];
  expect(rows.map(([, action]) => action).sort()).toEqual([...ACTIONS].sort());
  const ofMembers = rows.filter(([, , who]) => who === 'members of the store').map(([, action]) => action);
  expect(ofMembers.sort()).toEqual([...(able ?? [])].sort());
});

it('there is no runbook of a class that is no more, and the index names all', () => {
  const pages = readdirSync(join(root, 'docs/runbooks')).filter((file) => file !== 'README.md');
  expect(pages.sort()).toEqual(
    [
      ...CATALOGUE.map(({ name }) => `${name}.md`),
      'agent.md',
      'backup.md',
      'member-waits.md',
      'root-causes.md',
      'shard-lost.md',
      ...OF_DATABASES,
    ].sort(),
  );
  const index = read('docs/runbooks/README.md');
  for (const page of pages) expect(index).toContain(`](${page})`);
});
