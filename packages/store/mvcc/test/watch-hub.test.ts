// Random histories of a hub whose revisions are often large enough to pause a feed.
import { utf8Encode } from '@reknit/base';
import { WatchHub } from '@reknit/mvcc';
import { expect, test, vi } from 'vitest';

type Draw = (below: number) => number;

/** A keyspace that only has a history. The sizes are claimed, so a large revision costs the test nothing. */
class History {
  readonly records: { main: number; key: string; bytes: number }[] = [];
  revision = 1;
  compactRevision = 0;
  openScans = 0;

  write(draw: Draw): void {
    const large = draw(3) === 0;
    this.revision++;
    for (let left = large ? 12 + draw(8) : 1 + draw(2); left > 0; left--) {
      this.records.push({ main: this.revision, key: 'ab'[draw(2)]!, bytes: large ? 1 << 20 : 50 });
    }
  }

  changesFrom(revision: number) {
    let at = this.records.findLastIndex(({ main }) => main < revision);
    let open = true;
    this.openScans++;
    const scan = {
      next: () => {
        if (!open) throw new Error('a closed scan is read');
        const record = this.records[++at];
        if (record !== undefined) Object.assign(scan, record, { event: { kv: { modRevision: record.main, at } } });
        return record !== undefined;
      },
      close: () => {
        if (open) this.openScans--;
        open = false;
      },
    };
    return scan;
  }
}

class Trial {
  readonly history = new History();
  readonly hub = new WatchHub(this.history, () => {
    this.woken = true;
  });
  readonly streams = [0, 1, 2].map((stream) =>
    this.hub.openStream({ progress: (revision) => this.progressed(stream, revision) }),
  );
  readonly clients = [];
  readonly draw: Draw;
  woken = false;
  calm = false;

  constructor(seed: number) {
    let state = seed;
    this.draw = (below) => {
      state = (Math.imul(state, 1_664_525) + 1_013_904_223) >>> 0;
      return (state >>> 8) % below;
    };
  }

  get live() {
    return this.clients.filter(({ live }) => live);
  }

  expectAll({ start, key, seen }, through: number): void {
    const owed = this.history.records.flatMap((record, at) =>
      record.main >= start && record.main <= through && (key === 'all' || record.key === key) ? [at] : [],
    );
    if (`${seen}` !== `${owed}`) expect(seen).toEqual(owed);
  }

  progressed(stream: number, revision: number): void {
    for (const client of this.live) if (client.stream === stream) this.expectAll(client, revision);
  }

  watch(): void {
    const { draw, history } = this;
    const startRevision = draw(2) === 0 ? 0 : Math.max(1, history.revision + 2 - draw(8));
    const client = {
      stream: draw(3),
      key: ['a', 'b', 'all'][draw(3)],
      start: startRevision || history.revision + 1,
      seen: [],
      live: true,
    };
    const [key, rangeEnd] = (client.key === 'all' ? ['a', 'z'] : [client.key, '']).map(utf8Encode);
    const events = (batch): boolean => {
      expect(client.live).toBe(true);
      client.seen.push(...batch.events.map(({ kv }) => kv.at));
      this.expectAll(client, batch.revision);
      if (this.calm) return true;
      if (draw(15) === 0) this.cancel();
      if (draw(15) === 0) this.watch();
      return draw(5) > 0;
    };
    const compacted = (): void => {
      client.live = false;
    };
    const request = { key, rangeEnd, startRevision, filters: {}, previous: 'without-previous' };
    this.clients.push(Object.assign(client, { watcher: this.streams[client.stream].watch(request, { events, compacted }) }));
  }

  cancel(): void {
    const client = this.clients[this.draw(this.clients.length || 1)];
    if (client === undefined) return;
    client.live = false;
    client.watcher.cancel();
  }

  write(revisions: number): void {
    for (let left = revisions; left > 0; left--) this.history.write(this.draw);
  }

  /** A member applies nothing in the middle of a revision. */
  turn(): void {
    this.woken = this.hub.catchUp() === 'more';
    if (this.calm || this.hub.midRevision || this.draw(3) > 0) return;
    this.write(1 + this.draw(3));
    if (this.draw(10) === 0) this.history.compactRevision = this.history.revision;
    this.hub.publish();
  }

  install(): void {
    this.write(this.draw(3));
    this.hub.onReplaced();
    this.woken = true;
  }

  step(): void {
    const choice = this.draw(60);
    if (choice < 9) this.watch();
    else if (choice < 12) this.cancel();
    else if (choice < 18) this.streams[this.draw(3)].resume();
    else if (choice < 21) this.streams[this.draw(3)].requestProgress();
    else if (choice < 22) this.install();
    else this.turn();
    if (this.hub.midRevision) expect(this.woken).toBe(true);
    for (const client of this.live) if (client.watcher.upToDate) this.expectAll(client, this.hub.revision);
  }
}

test('every watcher gets its events once, in order and in whole revisions, and no scan stays open', () => {
  let pauses = 0;
  for (let seed = 1; seed <= 200; seed++) {
    const trial = new Trial(seed);
    for (let steps = 0; steps < 120; steps++) {
      trial.step();
      if (trial.hub.midRevision) pauses++;
    }
    trial.calm = true;
    for (const stream of trial.streams) stream.resume();
    for (let turns = 0; trial.woken && turns < 10_000; turns++) trial.turn();
    for (const client of trial.live) trial.expectAll(client, trial.history.revision);
    expect([seed, trial.woken, trial.history.openScans]).toEqual([seed, false, 0]);
  }
  expect(pauses).toBeGreaterThan(1000);
});

const watchOf = (key: string, rangeEnd: string) => ({
  key: utf8Encode(key),
  rangeEnd: utf8Encode(rangeEnd),
  startRevision: 0,
  filters: {},
  previous: 'without-previous',
});

test('a request for progress, or a stream that has room again, looks at no other stream that waits for progress', () => {
  const hub = new WatchHub(new History(), () => undefined);
  const answered: number[] = [];
  const streams = Array.from({ length: 200 }, (_, at) => hub.openStream({ progress: () => answered.push(at) }));
  const looks = vi.spyOn(Object.getPrototypeOf(streams[0]), 'upToDate', 'get');
  for (const stream of streams) {
    stream.watch(watchOf('a', ''), {});
    stream.block();
    stream.requestProgress();
  }
  expect(answered).toEqual([]);
  for (const stream of streams) stream.resume();
  const count = looks.mock.calls.length;
  looks.mockRestore();
  expect(answered).toEqual(streams.map((_, at) => at));
  expect(count).toBeLessThanOrEqual(2 * streams.length);
});

test('deferred watchers get their turn while large revisions keep deferring others', () => {
  const history = new History();
  const hub = new WatchHub(history, () => undefined);
  const unserved = new Set(Array.from({ length: 2000 }, (_, at) => at));
  for (const at of unserved) hub.openStream({}).watch(watchOf(`a${at}`, 'z'), { events: () => unserved.delete(at) || true });
  for (let turns = 0; unserved.size > 0 && turns < 100; turns++) {
    if (!hub.midRevision) history.records.push({ main: ++history.revision, key: 'k', bytes: 1 << 20 });
    hub.catchUp();
  }
  expect(unserved.size).toBe(0);
});
