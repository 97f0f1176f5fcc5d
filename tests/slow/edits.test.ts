// Edits of reknit.yaml under the truth checker: some that once did harm, and a few drawn ones.
import { rmSync } from 'node:fs';
import { REKNIT_SCHEMA } from '@reknit/host/components';
import { KINDS } from '@reknit/programs';
import { expect, test } from 'vitest';
import { fieldsOf, jsonSchemaOf } from '../../scripts/config-docs.mjs';
import { drawEdits, type Edit } from '../truth/edits/draw.js';
import { OF_DATABASE, OF_FILE, OF_PROGRAM, OUTWARD } from '../truth/edits/fields.js';
import { runEdits } from '../truth/edits/run.js';
import { HOSTS } from '../truth/world.js';

const plain = (path: string) => path.replaceAll(/\[\]|\.NAME/g, '');

function fieldsOfSchema(): string[] {
  const { $defs, ...root } = jsonSchemaOf(REKNIT_SCHEMA);
  const inline = (node) =>
    JSON.parse(JSON.stringify(node), (_, each) => (each?.$ref ? inline($defs[each.$ref.split('/').at(-1)]) : each));
  const ofKinds = Object.values(KINDS).flatMap(({ fields }) => Object.keys(fields).map((name) => `components.${name}`));
  return [...new Set([...[...fieldsOf(inline(root), '')].map(({ name }) => plain(name)), ...ofKinds])];
}

const pathsIn = (path: string, value: unknown): string[] =>
  Array.isArray(value)
    ? [path, ...value.flatMap((each) => pathsIn(path, each))]
    : [path, ...Object.entries(typeof value === 'object' ? value : {}).flatMap(([key, each]) => pathsIn(`${path}.${key}`, each))];

test('each field of the schema is drawn', () => {
  const drawn = [
    ...[OF_FILE, OUTWARD.file].flatMap(Object.entries).flatMap(([path, values]) => pathsIn(path, values)),
    ...pathsIn('components', [OF_PROGRAM, OF_DATABASE, OUTWARD.program, OUTWARD.database]),
  ].map((path) => path.replace('.placement.a', '.placement').replace(/\.(carts|migrate|team)\b/, ''));
  // A simulated host has neither systemd nor Docker. tests/owners edits these on a real one.
  drawn.push('components.unit', 'components.container', 'components.mustRun', 'components.mustRun.pageAfter');
  drawn.push(...['ignore', 'handshakes', 'discover'].map((name) => `watch.${name}`));
  // It has no server that takes a login either. tests/e2e/database-logins.test.ts and tests/peers have real ones.
  const ofLogins = 'postgres mysql mariadb redis user password.env password.file password.prefix role replicas database maxLag';
  drawn.push(...ofLogins.split(' ').map((name) => `components.detect.${name}`));
  const isBelow = (path: string, parent: string) => `${path}.`.startsWith(`${parent}.`);
  expect(fieldsOfSchema().filter((field) => !drawn.some((path) => isBelow(path, field)))).toEqual([]);
});

test.each([2, 14, 22])('the drawn edits of seed %i do no harm', async (seed) => {
  expect((await runEdits(drawEdits(seed, 4))).violations).toEqual([]);
});

const change =
  (fields: object, how: Partial<Edit> = {}) =>
  (present): Edit => {
    const file = { ...present, components: { db: { ...present.components.db, ...fields } } };
    return { text: JSON.stringify(fields), file, way: 'fleet', hosts: ['b', 'c', 'a'], ...how };
  };

/** Returns the outcome of each edit, with its refusal or the instances that serve after it. */
async function outcomesOf(workload, edits, fields = {}) {
  const first = (file) => Object.assign(file.components.db, fields);
  const { violations, made } = await runEdits({ seed: 1, hosts: HOSTS, store: 'external', workload, first, edits });
  expect(violations).toEqual([]);
  return made.map(
    ({ outcome, refusals, settled }) =>
      `${outcome}: ${refusals[0] ?? settled.serving.map(({ subject, host, port }) => `${subject}@${host}:${port}`).join(' ')}`,
  );
}

test.each(['redis', 'postgres'])('the first host leaves %s with its primary, and comes back last', async (workload) => {
  const two = { hosts: ['b', 'c'] };
  expect(await outcomesOf(workload, [change(two), change(two, { way: 'up' }), change({ hosts: ['b', 'c', 'a'] })])).toEqual([
    'applied: db-2@b:1121 db-3@c:1121',
    'applied: db-2@b:1121 db-3@c:1121',
    'applied: db-1@a:1121 db-2@b:1121 db-3@c:1121',
  ]);
});

test('another order keeps the ports, and a host that has lost its records learns its name from the others', async () => {
  const forget = (world) => ['config.json', 'instance-names.json'].map((name) => rmSync(world.pathOf(`a/agent/${name}`)));
  const edits = [
    change({ hosts: ['c', 'a', 'b'] }, { way: 'apply' }),
    change({}, { way: 'up', hosts: ['a'], whileDown: forget }),
  ];
  const same = 'applied: db-1@a:1121 db-2@b:1122 db-3@c:1123';
  expect(await outcomesOf('redis', edits, { ports: [1121, 1122, 1123] })).toEqual([same, same]);
});

test("a new host in the primary's position takes its name", async () => {
  expect(await outcomesOf('redis', [change({ hosts: ['c', 'b'] })], { hosts: ['a', 'b'] })).toEqual([
    'applied: db-2@b:1121 db-1@c:1121',
  ]);
});

test('the last copy of the data is not removed or restarted', async () => {
  const edits = [
    change({ hosts: ['c'] }),
    change({ hosts: ['b'] }, { way: 'apply', hosts: ['c'] }),
    change({ hosts: ['b'] }, { hosts: ['a', 'c', 'b'], lost: 'b' }),
    change({ hosts: ['b'] }),
    change({ env: { VERSION: 'v2', REDIS_PASSWORD: '' } }),
  ];
  expect(await outcomesOf('redis', edits, { hosts: ['a', 'b'] })).toEqual([
    expect.stringMatching(/^refused: .*no instance of db would stay/),
    expect.stringMatching(/^refused: .*reknit switchover db/),
    'undone: db-1@a:1121 db-2@b:1121',
    'applied: db-2@b:1121',
    expect.stringMatching(/^refused: .*db-2 .* only in its memory/),
  ]);
});

test('the replica that has made room starts again when the hand-over of the primary fails', async () => {
  const edits = [change({ hosts: ['b'] }, { hosts: ['c', 'a', 'b'], lost: 'b' })];
  const { violations, transcript } = await runEdits({ seed: 1, hosts: HOSTS, store: 'external', workload: 'postgres', edits });
  expect(violations).toEqual([]);
  expect(transcript.join('\n')).toMatch(/make-room of db-3 done.*make-room of db-1 failed.*restart of db-3 done/s);
});

test('a dry run warns of a move that stops all instances first', async () => {
  const first = (file) => Object.assign(file.components.orders, { hosts: ['a'] });
  const move = (present): Edit => {
    const components = { ...present.components, orders: { ...present.components.orders, hosts: ['b'] } };
    return { text: 'move orders', file: { ...present, components }, way: 'fleet', hosts: HOSTS };
  };
  const { violations, made } = await runEdits({
    seed: 1,
    hosts: HOSTS,
    store: 'external',
    workload: 'programs',
    first,
    edits: [move],
  });
  expect(violations).toEqual([]);
  expect(made[0]!.warnings).toContainEqual(expect.stringMatching(/^warning: orders may serve nobody while it moves/));
});

test('a database is not renamed, and its only copy gets no other directory', async () => {
  const rename = (present): Edit => ({
    ...change({})(present),
    file: { ...present, components: { shop: present.components.db } },
  });
  expect(await outcomesOf('postgres', [rename, change({ data: 'moved' }), change({ cwd: '/usr' })], { hosts: ['a'] })).toEqual([
    expect.stringMatching(/^refused: .*cannot be renamed/),
    expect.stringMatching(/^refused: .*only copy of its data/),
    expect.stringMatching(/^refused: .*only copy of its data/),
  ]);
});
