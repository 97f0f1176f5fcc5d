// The pages for the faults that real runs of the benchmarks have recorded.
import { readdirSync, readFileSync } from 'node:fs';
import { joined, say } from '@reknit/base/codes';
import { baseFactsOf, findRootCause } from '@reknit/diagnosis/causes';
import { type HealthCondition, type Recorded, wordPage } from '@reknit/health';
import { expect, test } from 'vitest';
import { flawsInShape } from '../../tests/truth/page-shape.js';
import { replayAccount } from '../src/causes/chains/replay.js';

const RESULTS = new URL('../results/', import.meta.url);
const filesIn = (folder: string): readonly string[] => readdirSync(new URL(folder, RESULTS)).map((file) => `${folder}/${file}`);

function pageFor(subject: string, at: number, account: Recorded): string {
  const name = subject.replace(/-\d+$/, '');
  const failure = say('instance.probe-fails', { reason: 'http /health: 500 Internal Server Error, 3 times in a row' });
  const { text: reason, ...coded } = joined([
    say('component.count-of-one', { serving: 0, all: 1 }),
    say('instance.down', { name: subject, reason: failure }),
  ]);
  const lead = {
    id: `component/${name}`,
    kind: 'component',
    name,
    state: 'down',
    outage: true,
    reason,
    ...coded,
  } as HealthCondition;
  return wordPage({ kind: 'problem', at, since: at - 15_000, host: 'a', subject: lead.id, lead, ...account });
}

test.each([...filesIn('causes'), ...filesIn('chains')])('the page for %s has the shape, and names its root', async (file) => {
  const { facts, recording } = JSON.parse(readFileSync(new URL(file, RESULTS), 'utf8'));
  const account = recording ? await replayAccount(recording) : { rootCause: findRootCause(facts), facts: baseFactsOf(facts) };
  const { subject, at } = facts ?? recording[0].facts;
  const text = pageFor(subject, at, account);
  expect(flawsInShape(text), text).toEqual([]);
  const [headline] = text.split('\n');
  expect(headline).toMatch(new RegExp(`^${subject.replace(/-\d+$/, '')} is down: \\S`));
  const { chain, confidence } = account.rootCause ?? {};
  if (chain !== undefined) expect(headline).toContain(chain.at(-1)!.component);
  expect(headline!.endsWith('(confirmed)')).toBe(confidence === 'confirmed');
});

test.each([
  ['a paragraph', `web is down: ${'0 of 1 instance serves; '.repeat(9)}`, /first line/],
  ['no step', 'web is down\nmore     reknit why web', /one step/],
  ['a stock page', 'web is down\nprobe    502 Bad Gateway 502 Bad Gateway\nto fix   look\nmore     reknit why web', /stock/],
  ['an id', 'web is down\nto fix   look\nmore     reknit incident web-1-mubbsasa-42657411', /an id/],
  [
    'a repeat',
    'a: the disk of /var/lib is full\ncause    the disk of /var/lib is full\nto fix   look\nmore     reknit why',
    /twice/,
  ],
])('the check of the shape objects to %s', (_name, text, flaw) => {
  expect(flawsInShape(text).join()).toMatch(flaw);
});
