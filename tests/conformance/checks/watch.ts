import { expect } from 'vitest';
import type { Message, Stream } from '../client.js';
import type { Checks, Probe } from '../probe.js';

/** Reads at least so many events, however they are spread over responses. */
async function eventsOf(stream: Stream, count: number): Promise<Message[]> {
  const events: Message[] = [];
  while (events.length < count) events.push(...(await stream.next()).events);
  return events;
}

async function expectEvents(t: Probe, stream: Stream, expected: readonly string[]): Promise<void> {
  const events = await eventsOf(stream, expected.length);
  expect(events.map(({ type, kv }) => `${type} ${t.namesOf([kv])}`)).toEqual(expected);
}

export function watchChecks({ check, since, ownServers }: Checks): void {
  check('watchers are numbered from 0 in each stream, unless the client chooses', async (t) => {
    for (const stream of [t.stream('Watch'), t.stream('Watch')]) {
      for (const [asked, watch_id] of [
        [0, 0],
        [70, 70],
        [0, 1],
      ]) {
        const response = await stream.send({ create_request: { ...t.all, watch_id: asked } }).next();
        expect(response).toMatchObject({ created: true, watch_id });
      }
    }
  });
  const REFUSALS: [string, string, (t: Probe) => object, string][] = [
    ['an ID in use', '3.4', (t) => ({ ...t.all, watch_id: 7 }), 'mvcc: duplicate watch ID provided on the WatchStream'],
    ['an empty range', '3.4', (t) => ({ key: t.key('b'), range_end: t.key('a') }), 'mvcc: watcher range is empty'],
    [
      'a negative revision',
      '3.6.14',
      (t) => ({ ...t.all, start_revision: -1 }),
      'etcdserver: mvcc: required revision has been compacted',
    ],
  ];
  for (const [name, version, request, cancel_reason] of REFUSALS) {
    since(version).check(`a watcher with ${name} is refused, and the stream goes on`, async (t) => {
      const stream = await t.watch({ ...t.all, watch_id: 7 });
      const response = await stream.send({ create_request: request(t) }).next();
      expect(response).toMatchObject({ created: true, canceled: true, watch_id: -1, cancel_reason });
      await t.put('a');
      await expectEvents(t, stream, ['PUT a']);
    });
  }

  const SELECTIONS: [string, (t: Probe, revision: number) => object, string[]][] = [
    ['a watcher starts after the current revision', (t) => t.all, ['PUT a', 'PUT b', 'DELETE a', 'PUT c']],
    ['a past start gives the history first', (t, start_revision) => ({ ...t.all, start_revision }), ['PUT old', 'PUT a']],
    ['a future start waits', (t, revision) => ({ ...t.all, start_revision: revision + 3 }), ['DELETE a', 'PUT c']],
    ['without range_end one key is watched', (t) => ({ key: t.key('a') }), ['PUT a', 'DELETE a']],
    ['a range_end of one zero byte has no end', (t) => ({ key: t.key('b'), range_end: '\0' }), ['PUT b', 'PUT c']],
    ['an empty key is the smallest key', () => ({ range_end: '\0' }), ['PUT a', 'PUT b']],
    ['NOPUT filters puts', (t) => ({ ...t.all, filters: ['NOPUT'] }), ['DELETE a']],
    ['NODELETE filters deletions', (t) => ({ ...t.all, filters: ['NODELETE'] }), ['PUT a', 'PUT b', 'PUT c']],
  ];
  for (const [name, request, expected] of SELECTIONS) {
    check(name, async (t) => {
      const stream = await t.watch(request(t, await t.put('old')));
      await t.put('a');
      await t.put('b');
      await t.delete('a');
      await t.put('c');
      const events = (await eventsOf(stream, expected.length)).slice(0, expected.length);
      expect(events.map(({ type, kv }) => `${type} ${t.namesOf([kv])}`)).toEqual(expected);
    });
  }

  check('a deletion carries only the key and its revision', async (t) => {
    await t.put('a', 'v', { lease: await t.lease() });
    const stream = await t.watch();
    const mod_revision = await t.delete('a');
    const kv = { key: t.key('a'), mod_revision, create_revision: 0, version: 0, value: '', lease: 0 };
    expect((await stream.next()).events).toEqual([{ type: 'DELETE', kv }]);
  });
  check('prev_kv gives the previous value, except for a new key', async (t) => {
    const stream = await t.watch({ ...t.all, prev_kv: true });
    await t.put('a', '1');
    await t.put('a', '2');
    await t.delete('a');
    expect((await eventsOf(stream, 3)).map(({ prev_kv }) => prev_kv?.value)).toEqual([undefined, '1', '2']);
  });
  check('the events of one revision come in one response, in the order of the operations', async (t) => {
    const stream = await t.watch();
    await t.call('Txn', { success: ['c', 'a', 'b'].map((name) => ({ request_put: { key: t.key(name) } })) });
    expect(t.namesOf((await stream.next()).events.map(({ kv }) => kv))).toBe('c a b');
  });
  check('concurrent writes arrive in order, once each, across the change from history to the present', async (t) => {
    const start_revision = await t.put('first');
    const writes = Promise.all(Array.from({ length: 200 }, (_, at) => t.put(`${at % 7}`)));
    const events = await eventsOf(await t.watch({ ...t.all, start_revision }), 201);
    expect(events.map(({ kv }) => kv.mod_revision)).toEqual([start_revision, ...(await writes).sort((a, b) => a - b)]);
  });
  check('a large revision is split only for a watcher that allows fragments', async (t) => {
    for (const name of 'abc') await t.put(name, 'x'.repeat(900_000));
    const [whole, split] = [
      await t.watch({ ...t.all, prev_kv: true }),
      await t.watch({ ...t.all, prev_kv: true, fragment: true }),
    ];
    await t.call('DeleteRange', t.all);
    const { fragment, events } = await whole.next();
    expect([fragment, events.length]).toEqual([false, 3]);
    const pieces = [await split.next()];
    while (pieces.at(-1).fragment) pieces.push(await split.next());
    expect(pieces.length).toBeGreaterThan(1);
    expect(t.namesOf(pieces.flatMap((piece) => piece.events.map(({ kv }) => kv)))).toBe('a b c');
  });
  check('a cancelled watcher is confirmed and gets nothing more, and an unknown one gets no answer', async (t) => {
    const stream = await t.watch({ key: t.key('a'), watch_id: 1 });
    await stream.send({ create_request: { key: t.key('b'), watch_id: 2 } }).next();
    stream.send({ cancel_request: { watch_id: 99 } }).send({ cancel_request: { watch_id: 1 } });
    expect(await stream.next()).toMatchObject({ canceled: true, watch_id: 1 });
    await t.put('a');
    await t.put('b');
    expect(await stream.next()).toMatchObject({ watch_id: 2, events: [{ kv: { key: t.key('b') } }] });
  });
  check('events keep coming after the client has closed its side', async (t) => {
    const stream = (await t.watch()).halfClose();
    for (const name of 'ab') {
      await t.put(name);
      await expectEvents(t, stream, [`PUT ${name}`]);
    }
  });
  check('a progress request is answered with the current revision and the ID -1', async (t) => {
    const stream = await t.watch({ key: t.key('a') });
    const revision = await t.put('b');
    expect(await stream.send({ progress_request: {} }).next()).toMatchObject({ watch_id: -1, header: { revision }, events: [] });
  });
  since('3.5.13').check('progress is never reported ahead of events that are still to come', async (t) => {
    const start_revision = await t.put('a');
    const stream = t.stream('Watch').send({ create_request: { ...t.all, start_revision } });
    await stream.send({ progress_request: {} }).next();
    expect((await stream.next()).events).toHaveLength(1);
  });
  ownServers.check('an idle watcher with progress_notify is told the revision', async (t) => {
    const revision = await t.put('b');
    const stream = await t.watch({ key: t.key('a'), progress_notify: true, watch_id: 5 });
    expect(await stream.next()).toMatchObject({ watch_id: 5, header: { revision }, created: false, events: [] });
  });
}
