import { expect, test } from 'vitest';
import { dueTimesOf, objectionToCron } from '../src/cron.js';

function dueTimes(cron: string, timeZone: string, from: string, until: string): readonly string[] {
  const nextDue = dueTimesOf({ cron, timeZone });
  const all: string[] = [];
  for (let due = nextDue(Date.parse(from)); due <= Date.parse(until); due = nextDue(due))
    all.push(new Date(due).toISOString().slice(5, 19).replace(/:00$/, ''));
  return all;
}

// Berlin skips from 02:00 to 03:00 at 01:00 UTC on 28 March 2027, and goes back from 03:00 to 02:00 at 01:00 UTC on 31 October.
const SPRING = ['Europe/Berlin', '2027-03-27T22:30Z', '2027-03-28T03:00Z'] as const;
const AUTUMN = ['Europe/Berlin', '2027-10-30T22:30Z', '2027-10-31T03:00Z'] as const;

test.each([
  ['30 2 * * *', SPRING, ['03-28T01:00']],
  ['30 2 * * *', AUTUMN, ['10-31T00:30']],
  ['30 2,3 * * *', SPRING, ['03-28T01:00', '03-28T01:30']],
  ['0 */2 * * *', SPRING, ['03-27T23:00', '03-28T01:00', '03-28T02:00']],
  ['0 */2 * * *', AUTUMN, ['10-31T00:00', '10-31T03:00']],
  ['*/30 2 * * *', AUTUMN, ['10-31T00:00', '10-31T00:30']],
  ['@hourly', SPRING, ['03-27T23:00', '03-28T00:00', '03-28T01:00', '03-28T02:00', '03-28T03:00']],
  ['0 0-23 * * *', AUTUMN, ['10-30T23:00', '10-31T00:00', '10-31T01:00', '10-31T02:00', '10-31T03:00']],
  // The gap ends at midnight there, and the one of Lord Howe lasts half an hour.
  ['30 23 * * *', ['America/Nuuk', '2027-03-27T12:00Z', '2027-03-28T12:00Z'], ['03-28T01:00']],
  ['15 2 * * *', ['Australia/Lord_Howe', '2027-10-02T12:00Z', '2027-10-03T00:00Z'], ['10-02T15:30']],
] as const)('a change of summer time neither doubles nor skips %s in %j', (cron, [zone, from, until], expected) => {
  expect(dueTimes(cron, zone, from, until)).toEqual(expected);
});

test('a time of the day that has passed is not due again in the repeated hour', () => {
  expect(dueTimes('30 2 * * *', 'Europe/Berlin', '2027-10-31T01:10Z', '2027-11-01T12:00Z')).toEqual(['11-01T01:30']);
});

test.each([
  ['@DAILY', '01-02T00:00'],
  ['0 9 * * Monday-FRIDAY', '01-01T09:00'],
  ['0 9 * * sat,7', '01-02T09:00'],
  ['0 0 1 march *', '03-01T00:00'],
  ['0/20 * * * *', '01-01T00:20'],
  ['*/10 * * * * *', '01-01T00:00:10'],
  ['0 0 L 2 *', '02-28T00:00'],
  ['0 0 29 2 *', '02-29T00:00'],
])('%s is accepted, and is first due on %s', (cron, first) => {
  expect(objectionToCron(cron)).toBeUndefined();
  const due = dueTimesOf({ cron, timeZone: 'UTC' })(Date.parse('2027-01-01T00:00Z'));
  expect(new Date(due).toISOString()).toContain(first);
});

test.each([
  ['0 0 30 2 *', 'is never due'],
  ['0 0 31 apr,jun *', 'is never due'],
  ['0 25 * * *', 'is not valid'],
  ['*/0 * * * *', 'is not valid'],
  ['0 3 * * * /usr/bin/backup', 'keep "0 3 * * *" here'],
  ['0 3 * * mon root php artisan run >> /dev/null', 'keep "0 3 * * mon" here'],
  ['@daily backup', 'keep "@daily" here'],
  ['0 0 3 * * mno', 'is not valid'],
  ['0 0 3 * * mon 2027', 'has 7 fields'],
  ['0 3 * *', 'has 4 fields'],
  ['03:00', 'has 1 field:'],
  ['daily', 'expected "@daily"'],
  ['@every 5m', 'is no known short form'],
  ['@reboot', 'oneShot: true'],
  ['CRON_TZ=UTC 0 3 * * *', 'timeZone:'],
  ['0 3 * * ? *', 'seems to end with a year'],
])('%s is refused', (cron, objection) => {
  expect(objectionToCron(cron)).toContain(objection);
});
