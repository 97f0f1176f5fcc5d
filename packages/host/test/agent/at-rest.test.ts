// What an agent does while nothing fails, counted in virtual time.
import { expect, test } from 'vitest';
import { GOOD, VirtualHost } from './support/virtual-host.js';

const PROBED = 'detect: [{ http: "http://127.0.0.1:8000/" }]';

/** Timers that fire at the same moment share a wake-up. */
async function wakeUpsInAMinute({ clock }: VirtualHost): Promise<number> {
  const moments = new Set<number>();
  const after = clock.after.bind(clock);
  clock.after = (delay, callback) =>
    after(delay, () => {
      moments.add(clock.now());
      callback();
    });
  await clock.advance(60_000);
  return moments.size;
}

test.each([
  ['without a probe', '', 5],
  ['with a probe', PROBED, 7],
])('an agent beside a program %s wakes only a few times a second', async (_, fields, perSecond) => {
  const wakeUps = await wakeUpsInAMinute(await new VirtualHost({ web: fields }).start());
  expect(wakeUps).toBeGreaterThan(3 * 60);
  expect(wakeUps).toBeLessThanOrEqual(perSecond * 60);
});

test('a probe whose latency varies is asked once in each interval', async () => {
  const host = await new VirtualHost({ web: PROBED }).start();
  let asked = 0;
  host.reply = () => ({ ...GOOD, afterMs: asked++ % 2 === 0 ? 150 : 1 });
  await host.clock.advance(60_000);
  expect(asked).toBe(60);
});
