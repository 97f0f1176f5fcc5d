import type { HealthEvidence } from '@reknit/health';
import { expect, test } from 'vitest';
import { hostsIn } from '../src/cluster/fleet/fleet-commands.js';

type Subjects = NonNullable<HealthEvidence['hosts'][number]['report']>['subjects'];

const host = (name: string, ...subjects: Subjects) => ({
  name,
  isLocal: name === 'a',
  report: { subjects, canPage: false, alarms: [] },
});

// Host c is lost, and web-2 has moved from there to b.
const HOSTS = [
  host(
    'a',
    { subject: 'a', activity: 'serving' },
    { subject: 'web-1', component: 'web', activity: 'serving' },
    { subject: 'web-2', component: 'web', activity: 'elsewhere', placedOn: 'b' },
  ),
  host('b', { subject: 'b', activity: 'serving' }, { subject: 'db-1', component: 'db', activity: 'stopped' }),
  host('c', { subject: 'web-2', component: 'web', activity: 'serving' }),
];

test.each([
  ['web', ['a', 'b']],
  ['web-2', ['b']],
  ['db', ['b']],
  ['b', ['b']],
  ['db-1-my7wn1wm-b1e4fc6c', ['b']],
  ['b-my7w', ['b']],
  ['web-3', []],
])('%s is on %j', (target, hosts) => {
  expect(hostsIn(HOSTS, target)).toEqual(hosts);
});
