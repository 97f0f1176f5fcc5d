// With one of three hosts dead, the stop of a second is announced as the outage that it is.
import { expect, test } from 'vitest';
import { ChangingFleet, PATIENCE } from '../support/changing-fleet.js';
import { LAUNCHER } from '../support/reknit-command.js';

test('a person is asked before a stop that takes the majority, and a script is warned', { timeout: 300_000 }, async () => {
  const fleet = await ChangingFleet.open({});
  expect(await fleet.on('b', 'down --dry-run')).toMatchObject({ code: 0, errors: '' });
  await fleet.lose('c');
  await fleet.untilSilent('c');
  const database = async () => (await fleet.statusOn('a')).conditions.find(({ id }) => id === 'component/db');
  await expect.poll(async () => (await database()).outage, PATIENCE).toBeUndefined();

  const typed = `echo n | CI= NO_COLOR=1 script -qec '${LAUNCHER} down --data b' /dev/null`;
  expect(await fleet.startProgram('sh', '-c', typed).ended()).toMatchObject({
    code: 1,
    output: expect.stringMatching(/lose its majority.*db would take no writes.*\[y\/N\].*nothing was stopped/s),
  });
  expect(await fleet.connect('b').set('key', 'value')).toBe('OK');

  const { code, output } = await fleet.on('b', 'down --json');
  const foretold = [expect.stringMatching(/^the store/), expect.stringMatching(/^db /)];
  expect([code, JSON.parse(output).outages]).toEqual([0, foretold]);
  await expect.poll(async () => (await database()).outage, PATIENCE).toBe(true);
});
