import { expect } from 'vitest';
import { type Checks, FAR, FUTURE, invalid, NO_LEASE, outcome, type Probe, refused } from '../probe.js';

const put = (t: Probe, name: string, more = {}) => ({ request_put: { key: t.key(name), value: 'v', ...more } });
const puts = (t: Probe, count: number) => Array.from({ length: count }, (_, at) => put(t, `${at}`));
const holds = async (t: Probe, ...compare: object[]): Promise<boolean> => (await t.call('Txn', { compare })).succeeded;

export function txnChecks({ check }: Checks): void {
  for (const [target, field] of [
    ['VERSION', 'version'],
    ['CREATE', 'create_revision'],
    ['MOD', 'mod_revision'],
    ['VALUE', 'value'],
    ['LEASE', 'lease'],
  ] as const) {
    check(`${target} is compared in all four ways`, async (t) => {
      await t.put('a');
      await t.put('a', '5', { lease: await t.lease() });
      const actual = BigInt((await t.get('a'))[field]);
      // The answers are for an operand below, at and above the key's own.
      for (const [result, expected] of Object.entries({
        EQUAL: [false, true, false],
        NOT_EQUAL: [true, false, true],
        GREATER: [true, false, false],
        LESS: [false, false, true],
      })) {
        const answers = [-1n, 0n, 1n].map((step) => holds(t, { key: t.key('a'), target, result, [field]: `${actual + step}` }));
        expect(await Promise.all(answers), result).toEqual(expected);
      }
    });
    if (target === 'VALUE') continue;
    check(`${target} of a missing key is zero`, async (t) => {
      expect(await holds(t, { key: t.key('a'), target, result: 'EQUAL', [field]: 0 })).toBe(true);
    });
  }
  check('no comparison of the value of a missing key holds', async (t) => {
    for (const result of ['EQUAL', 'NOT_EQUAL', 'LESS']) {
      for (const value of ['', 'v']) expect(await holds(t, { key: t.key('a'), target: 'VALUE', result, value })).toBe(false);
    }
  });
  check('a comparison over a range must hold for every key', async (t) => {
    const isFirstVersion = { ...t.all, target: 'VERSION', result: 'EQUAL', version: 1 };
    await t.call('Txn', { success: puts(t, 3) });
    expect(await holds(t, isFirstVersion)).toBe(true);
    await t.put('1');
    expect(await holds(t, isFirstVersion)).toBe(false);
  });
  check('one comparison that fails selects the failure branch', async (t) => {
    const compare = [0, 1].map((version) => ({ key: t.key('a'), target: 'VERSION', version }));
    const response = await t.call('Txn', { compare, success: [put(t, 'yes')], failure: [put(t, 'no')] });
    expect([response.succeeded, await t.names()]).toEqual([false, 'no']);
  });
  check('all writes share one revision, and later operations see earlier ones', async (t) => {
    const revision = (await t.put('old')) + 1;
    const success = [put(t, 'a'), { request_delete_range: { key: t.key('old') } }, put(t, 'b'), { request_range: t.all }];
    expect(await t.call('Txn', { success })).toMatchObject({
      header: { revision },
      succeeded: true,
      responses: [
        { response_put: { header: { revision, cluster_id: 0 } } },
        { response_delete_range: { deleted: 1 } },
        { response_put: {} },
        { response_range: { kvs: [{ mod_revision: revision }, { mod_revision: revision }] } },
      ],
    });
  });
  check('a transaction that only reads leaves the revision as it is', async (t) => {
    const revision = await t.put('a');
    expect((await t.call('Txn', { success: [{ request_range: t.all }], failure: [put(t, 'b')] })).header.revision).toBe(revision);
  });
  check('a nested transaction compares with the state before the outer one', async (t) => {
    const compare = [{ key: t.key('a'), target: 'VERSION', version: 0 }];
    const nested = { request_txn: { compare, success: [put(t, 'yes')], failure: [put(t, 'no')] } };
    const { responses } = await t.call('Txn', { success: [put(t, 'a'), nested] });
    expect([responses[1].response_txn.succeeded, await t.names()]).toEqual([true, 'a yes']);
  });

  const [TOO_MANY, DUPLICATE] = [invalid('too many operations in txn request'), invalid('duplicate key given in txn request')];
  const nest = (success: object[], failure: object[] = []) => ({ request_txn: { success, failure } });
  const deleteAll = (t: Probe) => ({ request_delete_range: t.all });
  const OUTCOMES: [string, (t: Probe) => object, string][] = [
    ['128 operations in each branch', (t) => ({ success: puts(t, 128), failure: puts(t, 128) }), 'OK'],
    ['129 operations', (t) => ({ failure: puts(t, 129) }), TOO_MANY],
    ['129 comparisons', (t) => ({ compare: Array(129).fill({ key: t.key('a') }) }), TOO_MANY],
    ['127 operations inside one', (t) => ({ success: [nest(puts(t, 127))] }), 'OK'],
    ['128 operations inside one', (t) => ({ success: [nest(puts(t, 128))] }), TOO_MANY],
    ['two puts of a key', (t) => ({ success: [put(t, 'a'), put(t, 'a')] }), DUPLICATE],
    ['two puts of a key, one of them nested', (t) => ({ success: [put(t, 'a'), nest([put(t, 'a')])] }), DUPLICATE],
    ['a put of a key in both nested branches', (t) => ({ success: [nest([put(t, 'a')], [put(t, 'a')])] }), 'OK'],
    ['a put into a deleted range', (t) => ({ success: [deleteAll(t), put(t, 'a')] }), DUPLICATE],
    ['two deletions of a range', (t) => ({ success: [deleteAll(t), deleteAll(t)] }), 'OK'],
    ['an empty operation', () => ({ success: [{}] }), invalid('key not found')],
    ['a comparison without a key', () => ({ compare: [{ target: 'MOD' }] }), invalid('key is not provided')],
    ['an unknown lease in the branch that is not taken', (t) => ({ failure: [put(t, 'a', { lease: FAR })] }), 'OK'],
  ];
  for (const [name, request, expected] of OUTCOMES) {
    check(`a transaction with ${name} is ${expected === 'OK' ? 'served' : 'refused'}`, async (t) => {
      expect(await outcome(t.call('Txn', request(t)))).toBe(expected);
    });
  }
  for (const [name, last, expected] of [
    ['an unknown lease', (t: Probe) => put(t, 'b', { lease: FAR }), NO_LEASE],
    ['a future revision', (t: Probe) => ({ request_range: { ...t.all, revision: FAR } }), FUTURE],
  ] as const) {
    check(`${name} refuses the transaction before any write`, async (t) => {
      await refused(t.call('Txn', { success: [put(t, 'a'), last(t)] }), expected);
      expect(await t.names()).toBe('');
    });
  }
}
