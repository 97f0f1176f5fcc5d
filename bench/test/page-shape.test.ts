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
  // A long name leaves the root little room in the first line.
  const crowded = pageFor('storefront-checkout-gateway-europe-1', at, account);
  expect(flawsInShape(crowded), crowded).toEqual([]);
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
  ['a cut first line', 'web is down: no answer within 5000 ms, 2 times in a…', /cut off/],
  ['a cut path', 'web is down: a new error since /srv/www/index.ph… (likely)', /cut off/],
  ['the tail of a sentence', 'web is down\ncause    …row', /tail/],
  ['half a time stamp', 'web is down\nlog      +0000] [15762] [WARNING] Worker was terminated', /prefix/],
  ['a time zone before a line', 'web is down\nlog      db-1: GMT [5007] FATAL:  it has errors', /prefix/],
  ["a proxy's prefix", 'web is down\nlog      [error] 29#29: *170 FastCGI sent in stderr: "PHP message: no"', /prefix/],
  [
    'a path in each row',
    'web is down\nlog      in /srv/customers/shop/www/index.php\nto fix   check /srv/customers/shop/www/index.php',
    /long path/,
  ],
  [
    'one edit twice',
    'web is down\nchange   the change of /a.php for web was 1 s ago; the change of /a.php for php was 1 s ago',
    /edit twice/,
  ],
  ['the name of a cause', 'web is down\nsystem   db-1: it logs that it refuses its callers (schema-mismatch)', /internal/],
  ['the words of a detector', 'web is down\nstatus   it is silent, process 24484 lives', /internal/],
  ['the title of a fault class', 'web is down\nstatus   a declared probe, metric or log pattern reports a failure', /internal/],
  ['an end called a beginning', 'resolved: web serves again\nsince    01:48:09 UTC, after 112 s', /its end/],
  [
    'an offer without its command',
    'web is down\nReknit   a restart of app-1 is offered\nto fix   for app-1: read the whole error with  reknit logs app-1',
    /only reads/,
  ],
  ['one more restart', 'app is down\nReknit   has restarted app-1 once\nto fix   run  reknit restart app-1', /has been tried/],
])('the check of the shape objects to %s', (_name, text, flaw) => {
  expect(flawsInShape(text).join()).toMatch(flaw);
});
