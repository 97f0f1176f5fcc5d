import { readFileSync } from 'node:fs';
import { expect, it, vi } from 'vitest';
import { FLAGS, SPELLINGS } from '../../../src/member/flags/flag-table.js';
import { Flags } from '../../../src/member/flags/given-flags.js';
import { readSettings } from '../../../src/member/flags/read-settings.js';
import { memberUsage } from '../../../src/member/flags/usage.js';
import { read, refusal } from './support.js';

it('the table has every flag that the help of etcd 3.6 lists', () => {
  const names = readFileSync(new URL('etcd-3.6-flags.txt', import.meta.url), 'utf8').match(/\S+/g)!;
  expect(names.length).toBeGreaterThan(130);
  expect(names.filter((name) => !FLAGS.has(SPELLINGS.get(name) ?? ''))).toEqual([]);
});

it('every working flag is read into the settings', async () => {
  const flags = new Flags([], []);
  const readers = (['text', 'number', 'boolean', 'list'] as const).map((method) => vi.spyOn(flags, method));
  await readSettings(flags, []);
  const used = new Set(readers.flatMap((reader) => reader.mock.calls.map(([name]) => name)));
  const unread = [...FLAGS].filter(([name, { support }]) => support === 'works' && !used.has(name)).map(([name]) => name);
  // These are looked at before there are settings.
  expect(unread).toEqual(['config-file', 'version', 'help', 'json']);
});

it('every other flag causes a warning or a refusal with its reason', async () => {
  for (const [name, flag] of FLAGS) {
    if (flag.support === 'works') continue;
    const word = `--${name}=${flag.harmless === 'true' ? 'false' : 'true'}`;
    if (flag.support === 'refused') expect(await refusal([word])).toBe(`flag -${name} is refused: ${flag.reason}`);
    else expect((await read([word])).warnings).toEqual([`flag -${name}: ${flag.reason}`]);
  }
});

it('the help names every flag', () => {
  const listed = memberUsage().match(/(?<=^ {2}--)\S+/gm);
  expect(listed?.sort()).toEqual([...FLAGS.keys()].sort());
});
