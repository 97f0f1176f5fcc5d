import { expect, it } from 'vitest';
import { parseBlock } from '../src/systemctl.js';
import { expectationOf } from '../src/unit-purpose.js';

const ranFor = (seconds: number): object => ({
  InactiveExitTimestampMonotonic: 1e6,
  InactiveEnterTimestampMonotonic: 1e6 + seconds * 1e6,
});
const LOCAL = { FragmentPath: '/etc/systemd/system/app.service' };

it.each<[string, object, string | undefined]>([
  ['was never started', {}, 'running'],
  ['is about to be started', { Job: 7 }, undefined],
  ['is a one-shot', { Type: 'oneshot' }, undefined],
  ['has exited after days', ranFor(200_000), 'running'],
  ['is a script of the boot', { ...LOCAL, ...ranFor(90) }, undefined],
  ['is a local worker with a restart policy', { ...LOCAL, ...ranFor(5), Restart: 'on-failure' }, 'running'],
  ['is the task of a package with a restart policy', { ...ranFor(5), Restart: 'on-failure' }, undefined],
  ['has an active socket', { ...ranFor(200_000), TriggeredBy: 'app.socket' }, 'idle'],
  ['has a socket that is off', { ...ranFor(200_000), TriggeredBy: 'off.socket' }, 'running'],
  ['was skipped by a condition', { ConditionResult: 'no', ConditionTimestampMonotonic: 5 }, 'idle'],
  ['was skipped by ExecCondition', { Result: 'exec-condition' }, 'idle'],
  ['conflicts with a running service', { ConflictedBy: 'rival.service' }, undefined],
  ['is wanted only at the shutdown', { Id: 'late.service' }, undefined],
])('an enabled, inactive service that %s is expected to be: %j', (_, given, expected) => {
  const properties = {
    Id: 'app.service',
    Type: 'simple',
    Restart: 'no',
    FragmentPath: '/lib/systemd/system/app.service',
    ...given,
  };
  const unit = parseBlock(
    Object.entries(properties)
      .map(([key, value]) => `${key}=${value}`)
      .join('\n'),
  );
  const enabled = new Map([
    ['app.service', ['multi-user.target']],
    ['late.service', ['shutdown.target']],
  ]);
  const isActive = (id: string): boolean => ['multi-user.target', 'app.socket', 'rival.service'].includes(id);
  expect(expectationOf(unit, { enabled, isActive })).toBe(expected);
});
