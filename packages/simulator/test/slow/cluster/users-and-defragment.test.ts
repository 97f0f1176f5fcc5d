// Users, changing permissions and defragmentations under crashes and partitions. No forbidden write may be applied anywhere, no
// acknowledged one may be lost, and all replicas must end with the same keys and the same users.
import { utf8Decode, utf8Encode } from '@reknit/base';
import * as api from '@reknit/etcd-api';
import { expect, test } from 'vitest';
import { compareHashes, haveAppliedTheSame, haveConverged } from '../../../src/cluster/final-state.js';
import { drawPlan } from '../../../src/cluster/plan.js';
import type { SimulatedMember } from '../../../src/cluster/simulated-member.js';
import { Nemesis } from '../../../src/faults/nemesis.js';
import { Cluster } from '../../cluster/cluster.js';

const FAULTS = ['kill', 'power-loss', 'power-loss-all', 'outage', 'isolate-leader', 'exile', 'partition'] as const;
const codecs = api as unknown as Record<string, (value: unknown) => never>;
const rangeOf = (folder: string) => ({ key: utf8Encode(`${folder}/`), rangeEnd: utf8Encode(`${folder}0`) });
const grantOf = (folder: string) => ({ name: 'writer', perm: { permType: api.PermissionType.READWRITE, ...rangeOf(folder) } });

type Done = (outcome: string, response?: Uint8Array) => void;

/** A client of random members, which logs in again when its token is not accepted. */
class User {
  readonly #cluster: Pick<Cluster, 'members' | 'prng'>;
  readonly #name: string | undefined;
  #token: string | undefined;

  constructor(cluster: Pick<Cluster, 'members' | 'prng'>, name?: string) {
    this.#cluster = cluster;
    this.#name = name;
  }

  /** The outcome is `ok`, or the text of the failure. */
  call(method: string, request: object, done: Done): void {
    if (this.#name === undefined || this.#token !== undefined) return this.#send(method, request, done);
    this.#send('Auth/Authenticate', { name: this.#name, password: 'password' }, (outcome, response) => {
      if (response === undefined) return done(outcome);
      this.#token = api.decodeAuthenticateResponse(response).token;
      this.#send(method, request, done);
    });
  }

  #send(method: string, request: object, done: Done): void {
    const { members, prng } = this.#cluster;
    const name = `${method.replace(/^Auth\/(Auth)?/, 'Auth').replace(/.*\//, '')}Request`;
    const bytes = codecs[`encode${name}`]?.(codecs[`create${name}`]!(request)) ?? new Uint8Array();
    const answer: Parameters<SimulatedMember['call']>[3] = (result) => {
      if (result instanceof Uint8Array) return done('ok', result);
      if (/auth token/.test(result.message)) this.#token = undefined;
      done(result.message);
    };
    const member = members[prng.below(members.length)]!;
    if (!member.call(`/etcdserverpb.${method}`, bytes, 'default', answer, () => done('reset'), 1000, { token: this.#token }))
      done('down');
  }
}

function runUntil({ world }: Cluster, condition: () => boolean): void {
  for (const end = world.now + 60_000; !condition() && world.now < end;) world.run(world.now + 50);
  expect(condition()).toBe(true);
}

function enableUsers(cluster: Cluster, members: readonly SimulatedMember[]): void {
  const steps: [string, object][] = [
    ...['root', 'alice'].map((name): [string, object] => ['UserAdd', { name, password: 'password' }]),
    ['UserGrantRole', { user: 'root', role: 'root' }],
    ['RoleAdd', { name: 'writer' }],
    ['RoleGrantPermission', grantOf('allowed')],
    ['UserGrantRole', { user: 'alice', role: 'writer' }],
    ['AuthEnable', {}],
  ];
  for (const [method, request] of steps) {
    let outcome: string | undefined;
    new User({ members, prng: cluster.prng }).call(`Auth/${method}`, request, (answer) => (outcome = answer));
    runUntil(cluster, () => outcome !== undefined);
    expect(outcome, method).toBe('ok');
  }
}

function keysIn({ member }: SimulatedMember, folder: string): string[] {
  const range = member!.group('default')!.space.range(api.createRangeRequest(rangeOf(folder)));
  if (!range.ok) throw new Error(range.error);
  return range.value.kvs.map(({ key }) => utf8Decode(key));
}

test.each([
  { protocol: 'raft', seed: 1 },
  { protocol: 'paxos', seed: 2 },
  { protocol: 'zab', seed: 3 },
] as const)('permissions hold and replicas stay equal under $protocol', ({ protocol, seed }) => {
  const cluster = new Cluster(seed, { protocol });
  const { world, members, prng } = cluster;
  const ignore = (): undefined => undefined;
  const plan = drawPlan(world.prng('plan'), FAULTS, []);
  const events = { onFault: ignore, recruit: ignore, onChanged: ignore, onCancelled: ignore };
  const nemesis = new Nemesis({ world, members, prng: world.prng('nemesis'), plan, without: new Set(), ...events });
  const laggard = cluster.othersThan(cluster.leader)[0]!;
  const others = cluster.othersThan(laggard);
  const [root, alice, nobody] = [new User(cluster, 'root'), new User(cluster, 'alice'), new User(cluster)];
  // One member misses the enabling, so it passes anonymous writes on while it catches up.
  laggard.kill();
  runUntil(cluster, () => haveConverged(others));
  enableUsers(cluster, others);
  laggard.start();

  const seen = new Set<string>();
  const acknowledged: string[] = [];
  let count = 0;
  const repeat = (everyMs: number, act: () => void): void => {
    if (!nemesis.running) return;
    act();
    world.after(prng.below(2 * everyMs) + 1, () => repeat(everyMs, act));
  };
  const write = (user: User, folder: string): void => {
    const key = `${folder}/${count++}`;
    user.call('KV/Put', { key: utf8Encode(key), value: new Uint8Array(100) }, (outcome) => {
      seen.add(`${folder} ${outcome}`);
      if (outcome === 'ok') acknowledged.push(key);
    });
  };
  const administer = (method: string, request: object): void =>
    root.call(method, request, (outcome) => seen.add(`${method} ${outcome}`));
  for (const folder of ['allowed', 'changing', 'forbidden']) repeat(60, () => write(alice, folder));
  repeat(30, () => write(nobody, 'anonymous'));
  repeat(500, () => administer('Auth/RoleGrantPermission', grantOf('changing')));
  repeat(500, () => administer('Auth/RoleRevokePermission', { role: 'writer', ...rangeOf('changing') }));
  repeat(300, () => administer('Maintenance/Defragment', {}));
  world.run(world.now + 2000);
  nemesis.start();
  world.run(world.now + 20_000);
  nemesis.stop();
  world.run(world.now + 2000);
  runUntil(cluster, () => haveConverged(members) && haveAppliedTheSame(members));

  expect(compareHashes(members)).toEqual([]);
  for (const each of members) {
    expect([...keysIn(each, 'forbidden'), ...keysIn(each, 'anonymous')]).toEqual([]);
    const held = new Set([...keysIn(each, 'allowed'), ...keysIn(each, 'changing')]);
    expect(acknowledged.filter((key) => !held.has(key))).toEqual([]);
    expect(each.member!.group('default')!.auth.access.record).toEqual(laggard.member!.group('default')!.auth.access.record);
  }
  expect(nemesis.events.length).toBeGreaterThan(3);
  const denied = ['changing', 'forbidden'].map((folder) => `${folder} etcdserver: permission denied`);
  expect([...seen]).toEqual(expect.arrayContaining(['allowed ok', 'changing ok', 'Maintenance/Defragment ok', ...denied]));
});
