// What the PostgreSQL driver decides without a server. tests/peers has the tests with servers.
import { describe, expect, test } from 'vitest';
import { expandKind } from '../../programs/src/kinds/expand-kind.js';
import { slotOf } from '../src/names.js';
import { contains, forkOf, hasClash, parseLineage, tipOf } from '../src/timelines.js';

function problemsOf(fields: Readonly<Record<string, unknown>>): readonly string[] {
  const kind = expandKind({ driver: 'postgres', name: 'db', directory: '/srv', fields: { data: 'db', ...fields } });
  return kind.ok ? [] : kind.problems.map(({ path, message }) => `${path.join('.')} ${message}`);
}

describe('the fields', () => {
  test('ordinary settings and access rules are accepted', () => {
    const settings = { max_connections: 200, 'auto_explain.log_analyze': true, wal_level: 'logical', search_path: `"it's", b` };
    expect(problemsOf({ settings, hba: ['hostssl all all 10.0.0.0/8 cert', 'local all all peer'] })).toEqual([]);
  });

  test.each([
    ['Synchronous_Standby_Names', '*', 'Reknit sets it'],
    ['fsync', false, 'Reknit sets it'],
    ['include_dir', 'conf.d', 'Reknit sets it'],
    ['recovery_target_action', 'promote', 'Reknit sets it'],
    ['port', 5433, 'write  ports:  instead'],
    ['synchronous_commit', 'remote_write', 'expected on or remote_apply'],
    ['wal_level', 'minimal', 'expected replica or logical'],
    ['max_slot_wal_keep_size', -1, 'would fill the disk'],
    ['max_wal_senders', 2, 'expected 10 or more'],
    ['work_mem', "4MB'\nfsync = 'off", 'expected one line'],
    ['fsync = off #', 1, 'expected the name of a setting'],
    ['work_mem', null, 'expected a text, a number'],
  ])('the setting %s: %j is refused', (name, value, words) => {
    expect(problemsOf({ settings: { [name]: value } })).toEqual([expect.stringContaining(`settings.${name} is invalid: `)]);
    expect(problemsOf({ settings: { [name]: value } })[0]).toContain(words);
  });

  test.each([
    [{ data: undefined }, 'data is missing'],
    [{ data: '.' }, 'a directory of its own'],
    [{ data: '/' }, 'a directory of its own'],
    [{ settings: ['a'] }, 'expected a map'],
    [{ hba: ['trust'] }, 'expected a line of pg_hba.conf'],
    [{ hba: ['host all all all reject\nhost all all all trust'] }, 'expected a line of pg_hba.conf'],
  ])('%j is refused', (fields, words) => {
    expect(problemsOf(fields)[0]).toContain(words);
  });
});

test('peers with different names get different, valid slots', () => {
  const slots = ['a-b', 'a_b', 'a.b', 'A-B', `"'`, 'x'.repeat(80), 'x'.repeat(81)].map((name) => slotOf({ name }));
  expect(new Set(slots).size).toBe(slots.length);
  for (const slot of slots) expect(slot).toMatch(/^[a-z0-9_]{1,63}$/);
});

describe('timelines', () => {
  const second = '# reknit aa\n\n1\t0/3000000\tno recovery target specified\n';
  const third = parseLineage(4, `${second}# reknit bb\n\n2\t1/10\tno recovery target specified\n`);

  test('a timeline keeps its name in its descendants, and when the next promotion is prepared', () => {
    expect(third.map(({ history }) => history)).toEqual(['1', '2-aa', '4-bb']);
    expect(tipOf(parseLineage(2, `${second}# reknit cc\n`)).history).toBe('2-aa');
    expect(forkOf(third)).toEqual({ history: '2-aa', offset: 2 ** 32 + 16 });
  });

  test('a lineage holds the WAL of an ancestor up to the fork', () => {
    const ancestor = tipOf(parseLineage(2, second));
    expect([16, 17].map((low) => contains(third, ancestor, 2 ** 32 + low))).toEqual([true, false]);
  });

  test('the same number and switch point with another token is another timeline', () => {
    const twin = parseLineage(2, second.replace('aa', 'ab'));
    expect([contains(third, tipOf(twin), 0x3000001), hasClash(twin, third)]).toEqual([false, true]);
    expect(hasClash(parseLineage(3, second), third)).toBe(false);
  });
});
