import { createEtcdStoreClient, createExistingEtcdClient, type EtcdStoreClient } from '@reknit/members';
import { afterAll, beforeAll, describe, expect, it } from 'vitest';
import { useEtcd } from '../../../../../tests/support/members.js';

const options = { timeoutMs: 3000 };

describe('records in an etcd that others use too', async () => {
  const [records, patient] = [await useEtcd(), await useEtcd()];
  let store: EtcdStoreClient;
  let raw: EtcdStoreClient;
  let ofPatient: EtcdStoreClient;

  beforeAll(async () => {
    store = createExistingEtcdClient({ endpoints: [records.clientUrl], prefix: 'ours/' }, [patient.clientUrl]);
    raw = createEtcdStoreClient([records.clientUrl]);
    ofPatient = createEtcdStoreClient([patient.clientUrl]);
  });
  afterAll(async () => {
    for (const client of [store, raw, ofPatient]) client.close();
  });

  it('stand below the prefix, and what others keep is neither seen nor touched', async () => {
    await raw.put('_system', 'a/1', 'theirs', options);
    expect(await store.get('_system', 'a/1', options)).toBeUndefined();
    expect(await store.putIf('_system', 'a/1', 'ours', 0, options)).toMatchObject({ written: true });
    expect((await raw.get('_system', 'ours/a/1', options))?.value).toBe('ours');
    const [mark, ...more] = await store.listKeys('_system', 'a/', options);
    expect([mark?.key, more]).toEqual(['a/1', []]);
    const when = [{ key: 'a/1', modRevision: mark!.modRevision }];
    expect(await store.transact('_system', { when, writes: [{ kind: 'delete', key: 'a/1' }] }, options)).toMatchObject({
      committed: true,
    });
    expect((await raw.get('_system', 'a/1', options))?.value).toBe('theirs');
  });

  it('a call that names an endpoint asks the patient there, in its own keyspace', async () => {
    const there = { ...options, endpoint: patient.clientUrl };
    await store.put('_system', 'canary', 'sung', there);
    expect((await store.get('_system', 'canary', there))?.value).toBe('sung');
    expect((await ofPatient.get('_system', 'canary', options))?.value).toBe('sung');
    expect(await store.get('_system', 'canary', options)).toBeUndefined();
    expect((await store.status('_system', patient.clientUrl, options)).revision).toBeGreaterThan(1);
  });
});
