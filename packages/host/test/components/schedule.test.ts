import { parseReknitFile } from '@reknit/host/components';
import { expect, test } from 'vitest';
import { checkSchedules } from '../../src/agent/plan/checks.js';

const read = (fields: string, others = '') =>
  parseReknitFile(`components:\n  report:\n    command: report\n    ${fields}\n${others}`, '/srv');

test('a scheduled job has its defaults, and no instance that any version would start', () => {
  const result = read('schedule: " 30  3 * * * "\n    oneShot: true\n    restart: never');
  const [job] = result.ok ? result.file.components : [];
  expect(job?.schedule).toEqual({ cron: '30 3 * * *', timeZone: 'UTC', timeoutMs: 3_600_000, catchUpMs: 3_600_000 });
  expect(job?.instances).toBe(0);
  expect(job?.policy.oneShot).toBeUndefined();
});

test.each([
  ['schedule: */5 * * * *', 'needs quotes'],
  ['schedule: * * * * *', 'needs quotes'],
  ['schedule: @daily', 'needs quotes'],
  ['schedule:', 'a cron expression'],
  ['schedule: "0 0 30 2 *"', 'is never due'],
  ['schedule: { timeZone: UTC }', 'a cron expression'],
  ['schedule: { cron: "@daily", timeZone: Berlin }', 'Europe/Berlin\\"?'],
  ['schedule: { cron: "@daily", timeZone: Asia/Shangai }', 'Asia/Shanghai'],
  ['schedule: { cron: "@daily", timezone: UTC }', 'timeZone'],
  ['schedule: { cron: "@daily", timeZone: CST }', 'may mean several zones'],
  ['schedule: { cron: "@daily", timeZone: BST }', 'may mean several zones'],
  ['cron_restart: "0 3 * * *"', 'write  schedule: {'],
  ['schedule: "@daily"\n    timeZone: Europe/Berlin', 'write  schedule: {'],
  ['schedule: "@daily"\n    ports: 8000', 'reknit restart NAME'],
  ['schedule: "@daily"\n    instances: 3', 'everyHost'],
  ['schedule: "@daily"\n    restart: always', 'a failed run is paged'],
  ['schedule: "@daily"\n    start: { within: 5m }', 'timeout:'],
  ['schedule: "@daily"\n    recover: { mode: passive }', 'a run is not repaired'],
])('%j is refused with its cure', (fields, cure) => {
  const result = read(fields);
  expect(result.ok).toBe(false);
  expect(JSON.stringify(result)).toContain(cure);
});

test('nothing may depend on a scheduled job', () => {
  const result = read('schedule: "@daily"', '  web: { command: web, recover: { dependsOn: [report] } }');
  expect(JSON.stringify(result)).toContain('nothing can wait for it');
});

test('a wildcard minute beside a fixed hour is accepted with a warning', () => {
  const result = read('schedule: "* 3 * * *"');
  expect(result.ok).toBe(true);
  expect(JSON.stringify(result)).toContain('runs in every minute');
});

test.each([
  ['schedule: "@daily"\n    env: { TZ: Asia/Tokyo }', true],
  ['schedule: "@daily"\n    env: { TZ: UTC }', false],
  ['schedule: { cron: "@daily", timeZone: CET }\n    env: { TZ: Asia/Tokyo }', false],
])('%j warns that its TZ moves no due time: %s', (fields, isWarned) => {
  const result = read(fields);
  expect(result.ok).toBe(true);
  expect(JSON.stringify(result).includes('is read in UTC')).toBe(isWarned);
});

test.each([
  ['schedule: "@daily"', '', ['change.job-becomes-service']],
  ['', 'schedule: "@daily"', ['change.service-becomes-job']],
  ['schedule: "@daily"', 'schedule: "@hourly"', []],
  ['schedule: "@daily"', 'oneShot: true', []],
  ['oneShot: true', 'schedule: "@daily"', []],
])('the plan from %j to %j warns of %j', (before, after, codes) => {
  const warnings = checkSchedules(read(before).file.components, read(after).file.components);
  expect(warnings.map(({ code }) => code)).toEqual(codes);
});

test('the plan that removes a scheduled job says that its run is stopped', () => {
  expect(checkSchedules(read('schedule: "@daily"').file.components, [])).toMatchObject([{ code: 'change.ends-runs' }]);
  expect(checkSchedules(read('oneShot: true').file.components, [])).toEqual([]);
});
