// The rules of one host's upstream files, against a proxy in memory whose reloads a test can fail or hold.
import { sleep } from '@reknit/runtime';
import { createWorld } from '@reknit/runtime/simulated';
import { expect, test } from 'vitest';
import { confirmReload } from '../src/upstreams/confirm-reload.js';
import type { ReloadProgress, UpstreamsDriver } from '../src/upstreams/contract.js';
import { renderUpstreams } from '../src/upstreams/formats.js';
import type { OwnInstance } from '../src/upstreams/own-backends.js';
import { Upstreams } from '../src/upstreams/upstreams.js';

const processOf = (pid: number) => ({ pid, startTime: 1 });

function createHost(text?: string) {
  const world = createWorld({ seed: 1 });
  const runtime = world.machine('a').boot();
  const proxy = {
    text,
    loaded: [] as string[],
    reloads: 0,
    reloadMs: 500,
    failure: undefined as string | undefined,
    listens: true,
  };
  const declared = { component: 'web' };
  const instances = new Map<number, OwnInstance>();
  const driver: UpstreamsDriver = {
    read: () => proxy.text,
    write: (_, text) => void Object.assign(proxy, { text }),
    accepts: async () => proxy.listens,
    run: async () => undefined,
    ...{ watchWorkers: () => undefined, recall: () => undefined, remember: () => undefined, end: () => undefined },
  };
  const upstreams = new Upstreams({
    ...{ runtime, driver, host: 'a', fleet: undefined },
    declared: () => [{ ...declared, file: '/web', format: 'nginx' }],
    instancesOf: () => [...instances.values()],
    verify: async () => undefined,
    reload: async () => {
      const read = proxy.text?.match(/web-\d/g) ?? [];
      proxy.reloads++;
      await sleep(runtime.clock, proxy.reloadMs);
      if (proxy.failure === undefined) proxy.loaded = read;
      return proxy.failure;
    },
  });
  const pass = async (ms: number): Promise<void> => {
    for (let passed = 0; passed < ms; passed += 20) {
      world.run(world.now + 20);
      await new Promise(setImmediate);
    }
  };
  const set = (number: number, health: OwnInstance['health'], pid = number): void => {
    instances.set(number, { subject: `web-${number}`, component: 'web', port: 8000 + number, process: processOf(pid), health });
    upstreams.update();
  };
  /** Resolves with what the proxy uses at the moment of the stop signal. */
  const stop = (number: number) => upstreams.withdraw(`web-${number}`, processOf(number), () => false)?.then(() => proxy.loaded);
  return { upstreams, declared, proxy, pass, set, stop, clock: runtime.clock };
}

async function withTwo() {
  const host = createHost();
  host.set(1, 'well');
  host.set(2, 'well');
  await host.pass(2000);
  host.proxy.reloads = 0;
  return host;
}

test('a missing file is written at once, and all changes during a reload share the next one', async () => {
  const { proxy, pass, set } = createHost();
  for (const number of [1, 2, 3, 4]) {
    set(number, 'well');
    expect(proxy.text).toContain(' down;');
    await pass(100);
  }
  await pass(20_000);
  expect(proxy).toMatchObject({ reloads: 2, loaded: ['web-1', 'web-2', 'web-3', 'web-4'] });
});

test('an existing file stays until an instance accepts connections, and the reason is reported', async () => {
  const { upstreams, proxy, pass, set } = createHost('server old:1;');
  proxy.listens = false;
  set(1, 'well');
  await pass(6000);
  expect(proxy.text).toBe('server old:1;');
  expect(upstreams.whyNotAdmitted('web-1')).toContain('no connection at 127.0.0.1:8001');
});

test('a file that goes to a renamed component keeps its list until that has an instance', async () => {
  const { declared, proxy, pass } = await withTwo();
  declared.component = 'shop';
  await pass(2000);
  expect(proxy.loaded).toEqual(['web-1', 'web-2']);
});

test('an instance leaves only after the one that has just started is in', async () => {
  const { proxy, pass, set, stop } = createHost();
  set(1, 'well');
  await pass(2000);
  proxy.listens = false;
  set(2, 'well');
  const used = stop(1);
  await pass(1000);
  expect(proxy.loaded).toEqual(['web-1']);
  proxy.listens = true;
  await pass(3000);
  expect(await used).toEqual(['web-2']);
});

test('an instance that flaps stays out until it has been healthy for a while', async () => {
  const { proxy, pass, set } = await withTwo();
  for (let second = 0; second < 30; second++) {
    set(1, second % 2 === 0 ? 'unwell' : 'well');
    await pass(1000);
  }
  expect(proxy).toMatchObject({ reloads: 3, loaded: ['web-2'] });
  await pass(3000);
  expect(proxy.loaded).toEqual(['web-1', 'web-2']);
});

test('a failing reload backs off, protects the instance that the proxy has, and lets the other be replaced', async () => {
  const { upstreams, proxy, pass, set, stop } = await withTwo();
  await Promise.all([stop(1), pass(1000)]);
  Object.assign(proxy, { failure: 'exit code 1', reloads: 0 });
  set(1, 'well', 11);
  await pass(60_000);
  expect(proxy.reloads).toBe(7);
  expect(upstreams.whyUnlisted('web-1')).toMatchObject({ isFailing: true });
  expect(['web-1', 'web-2'].map((each) => upstreams.whyNotWithdrawn(each))).toEqual([
    undefined,
    expect.stringContaining('exit code 1'),
  ]);
  proxy.failure = undefined;
  await pass(16_000);
  expect([upstreams.whyUnlisted('web-1'), upstreams.whyNotWithdrawn('web-2')]).toEqual([undefined, undefined]);
});

test('a reload that hangs is reported, and delays a stop only until then', async () => {
  const { upstreams, proxy, pass, stop } = await withTwo();
  proxy.reloadMs = 3_600_000;
  expect(await Promise.race([stop(1), pass(11_000)])).toEqual(['web-1', 'web-2']);
  expect(upstreams.whyNotWithdrawn('web-2')).toContain('has not ended within 10 s');
});

test.each<[ReloadProgress, unknown]>([
  ['pending', expect.stringContaining('were not replaced')],
  ['switched', undefined],
])('the wait for workers that stay %s has an end', async (progress, failure) => {
  const { clock, pass } = createHost();
  expect(await Promise.race([confirmReload(clock, () => progress), pass(11_000).then(() => 'no end')])).toEqual(failure);
});

test.each(['nginx', 'haproxy', 'prometheus'] as const)('only names and addresses reach a file for %s', (format) => {
  const good = { subject: 'web-1', host: 'a', address: '[fd00::1]:8001' };
  const bad = [
    ...['b:1; include other', 'b:1\n', 'b:70000', 'unix:1', '$host:1', 'fd00::1:80'].map((address) => ({
      ...good,
      host: 'b',
      address,
    })),
    { ...good, subject: 'web-2\nserver b:1;' },
    { ...good, host: 'b c' },
  ];
  const text = renderUpstreams({ component: 'web', format }, [good]);
  expect(text).toContain(good.address);
  expect(renderUpstreams({ component: 'web', format }, [good, ...bad])).toBe(text);
});
