import { utf8Decode, utf8Encode } from '@reknit/base';
import type { Client } from '@reknit/client';
import { createRangeResponse } from '@reknit/etcd-api';
import { encodeIncident, incidentKey } from '@reknit/model';
import { expect, test } from 'vitest';
import { listIncidents } from '../src/cluster/status/incident-source.js';
import { healedIncident } from './support.js';

/** As many records as are asked for, and no answer that holds more than a store would send. */
function storeOf(count: number): { readonly client: Pick<Client, 'kv'>; readonly pages: number[] } {
  const template = healedIncident();
  const records = Array.from({ length: count }, (_, at) => {
    const id = `web-${String((at * 7919) % count).padStart(6, '0')}`;
    const incident = { ...template, id, subject: at % 2 === 0 ? 'web' : 'api', moments: { ...template.moments, onset: at } };
    return { name: incidentKey(id), incident };
  }).sort((left, right) => (left.name < right.name ? -1 : 1));
  const pages: number[] = [];
  const range = async ({ key, rangeEnd, limit }: { key: Uint8Array; rangeEnd: Uint8Array; limit: number }) => {
    const [from, to] = [utf8Decode(key), utf8Decode(rangeEnd)];
    const found = records.filter(({ name }) => name >= from && name < to);
    const kvs = found.slice(0, limit).map(({ name, incident }) => ({
      ...{ key: utf8Encode(name), value: utf8Encode(encodeIncident(incident)) },
      ...{ createRevision: 1, modRevision: 1, version: 1, lease: 0n },
    }));
    pages.push(kvs.length);
    return createRangeResponse({ kvs, more: found.length > limit });
  };
  return { client: { kv: { range } } as unknown as Pick<Client, 'kv'>, pages };
}

test('all incidents are counted and the newest listed, though no answer holds more than a page of them', async () => {
  const { client, pages } = storeOf(1501);
  const { total, incidents } = await listIncidents(client, '', { last: 3 });
  expect(total).toBe(1501);
  expect(incidents.map(({ moments }) => moments.onset)).toEqual([1498, 1499, 1500]);
  expect(Math.max(...pages)).toBeLessThanOrEqual(200);
});

test('those of one component, and those whose id begins so, are found among all others', async () => {
  const { client, pages } = storeOf(600);
  expect(await listIncidents(client, '', { last: 2, subject: 'api' })).toMatchObject({
    total: 300,
    incidents: [{ moments: { onset: 597 } }, { moments: { onset: 599 } }],
  });
  pages.length = 0;
  expect(await listIncidents(client, '', { id: 'web-00001' })).toMatchObject({ total: 10 });
  expect(pages).toEqual([10]);
});
