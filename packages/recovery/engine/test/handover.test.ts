import { expect, test } from 'vitest';
import { Handover } from '../../fleet/src/moves/handover.js';

test('a stop fails to move a program with one host, but not a proxy that every host has', async () => {
  const context = {
    driver: { subjects: ['db-proxy-3', 'own-proxy-1'], observed: () => undefined },
    runtime: { random: { bytes: () => new Uint8Array(8) } },
    supervisors: new Map(),
    isPlannedDown: () => true,
    policy: (subject) => ({ group: subject.slice(0, -2), isFront: subject === 'db-proxy-3' }),
    role: () => ({}),
    places: { isMovable: () => false },
  };
  const hosts = () => [{ name: 'b', report: { declaration: { components: [{ name: 'db' }, { name: 'own-proxy' }] } } }];
  const handover = new Handover({ context, book: new Map(), host: 'c', hosts });
  await handover.beforeStop('root');
  expect(handover.outcomes()).toMatchObject([
    { state: 'stays', detail: 'every host has one' },
    { state: 'failed', detail: 'it may run on no other host' },
  ]);
});
