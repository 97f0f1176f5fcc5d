import {
  decodeIncident,
  encodeIncident,
  enter,
  type Incident,
  incidentKey,
  type KeyValue,
  type PutIf,
  type StoreClient,
  StoreError,
} from '@reknit/model';
import { describe, expect, it } from 'vitest';
import { detectedIncident } from '../../engine/test/support/incidents.js';
import { ManualClock } from '../../engine/test/support/manual-clock.js';
import { Publisher } from '../src/incidents/publisher.js';

const diagnosed = (incident: Incident): Incident => enter(incident, { kind: 'diagnosed', at: 2 });
const planned = (incident: Incident): Incident => enter(diagnosed(incident), { kind: 'planned', at: 3 });

class Store {
  readonly values: Map<string, KeyValue> = new Map();
  revision = 1;
  /** What happens to the next calls, instead of an answer. */
  readonly faults: ('unavailable' | 'answer-lost')[] = [];
  /** It never takes this one. */
  refused: string | undefined;

  readonly client = {
    putIf: async (_keyspace: string, key: string, value: string, modRevision: number): Promise<PutIf> => {
      if (key === this.refused) throw new StoreError('other', 'etcdserver: request is too large');
      const fault = this.faults.shift();
      if (fault === 'unavailable') throw new StoreError('unavailable', 'no leader');
      const current = this.values.get(key);
      if ((current?.modRevision ?? 0) !== modRevision) return { written: false, current };
      const revision = ++this.revision;
      this.values.set(key, { value, modRevision: revision, createRevision: current?.createRevision ?? revision });
      if (fault === 'answer-lost') throw new StoreError('unknown-outcome', 'connection lost');
      return { written: true, modRevision: this.revision };
    },
  } as unknown as StoreClient;

  incident(id: string): Incident | undefined {
    const stored = this.values.get(incidentKey(id));
    return stored === undefined ? undefined : decodeIncident(stored.value);
  }
}

function setUp() {
  const store = new Store();
  const clock = new ManualClock();
  const published: [string, number][] = [];
  const refused: string[] = [];
  const further: Incident[] = [];
  const publisher = new Publisher(clock, store.client, {
    onPublished: (id, change) => void published.push([id, change]),
    onRefused: (id, reason) => void refused.push(`${id}: ${reason}`),
    onFurther: (incident) => void further.push(incident),
  });
  return { store, clock, publisher, published, refused, further };
}

describe('the publisher', () => {
  it('brings every incident to the store once it can be written, the latest change of each', async () => {
    const { store, clock, publisher } = setUp();
    store.faults.push(...Array.from({ length: 8 }, () => 'unavailable' as const));
    publisher.publish(detectedIncident('a'));
    await clock.advance(10);
    publisher.publish(planned(detectedIncident('a')));
    publisher.publish(diagnosed(detectedIncident('b')));
    await clock.advance(60_000);
    expect(store.incident('a')?.phase.kind).toBe('planned');
    expect(store.incident('b')?.phase.kind).toBe('diagnosed');
  });

  it('brings the others at once where the store does not take one of them, and says so once', async () => {
    const { store, clock, publisher, refused } = setUp();
    store.refused = incidentKey('a');
    publisher.publish(detectedIncident('a'));
    publisher.publish(detectedIncident('b'));
    publisher.publish(detectedIncident('c'));
    await clock.advance(1);
    expect(['a', 'b', 'c'].map((id) => store.incident(id)?.phase.kind)).toEqual([undefined, 'detected', 'detected']);
    await clock.advance(60_000);
    expect(refused).toEqual(['a: etcdserver: request is too large']);
    store.refused = undefined;
    await clock.advance(3000);
    expect(store.incident('a')?.phase.kind).toBe('detected');
  });

  it('learns of its own write whose answer was lost', async () => {
    const { store, clock, publisher, published } = setUp();
    store.faults.push('answer-lost');
    publisher.publish(detectedIncident('a'));
    await clock.advance(1000);
    const written = store.revision;
    expect(published).toEqual([['a', 1]]);
    publisher.publish(diagnosed(detectedIncident('a')));
    await clock.advance(1000);
    expect(store.incident('a')?.phase.kind).toBe('diagnosed');
    expect(store.revision).toBe(written + 1);
  });

  it('never takes a record back: a further copy in the store is taken over', async () => {
    const { store, clock, publisher, further } = setUp();
    const ahead = planned(detectedIncident('a'));
    store.values.set(incidentKey('a'), { value: encodeIncident(ahead), modRevision: 7, createRevision: 7 });
    publisher.publish(diagnosed(detectedIncident('a')));
    await clock.advance(60_000);
    expect(store.incident('a')).toEqual(ahead);
    expect(further).toEqual([ahead]);
  });

  it('overwrites what is not an incident', async () => {
    const { store, clock, publisher } = setUp();
    store.values.set(incidentKey('a'), { value: 'noise', modRevision: 7, createRevision: 7 });
    publisher.publish(detectedIncident('a'));
    await clock.advance(1000);
    expect(store.incident('a')).toEqual(detectedIncident('a'));
  });

  it('writes nothing after its end', async () => {
    const { store, clock, publisher } = setUp();
    store.faults.push('unavailable');
    publisher.publish(detectedIncident('a'));
    await clock.advance(10);
    publisher.end();
    await clock.advance(60_000);
    expect(store.incident('a')).toBeUndefined();
  });
});
