import {
  ACTIVITIES,
  deriveConditions,
  describeCondition,
  type HealthEvidence,
  type HostEvidence,
  type HostReport,
  healthOf,
  localEvidence,
  type MemberEvidence,
  type SubjectReport,
} from '@reknit/health';
import { FRESH_MS } from '@reknit/model';
import * as fc from 'fast-check';
import { describe, expect, it } from 'vitest';

const NOW = 1_000_000;
const DAY = 86_400_000;
const SERVED = { ageMs: 100 };
const REFUSED = { ageMs: 100, failure: 'connection refused' };

const host = (name: string, report: Partial<HostReport> = {}, more: Partial<HostEvidence> = {}): HostEvidence => ({
  name,
  isLocal: name === 'a',
  ageMs: 0,
  report: { subjects: [], canPage: true, alarms: [], ...report },
  ...more,
});
const web = (number: number, activity: SubjectReport['activity'], more: Partial<SubjectReport> = {}): SubjectReport => ({
  subject: `web-${number}`,
  component: 'web',
  activity,
  ...more,
});
const member = (subject: string, activity: SubjectReport['activity'], more: Partial<SubjectReport> = {}): SubjectReport => ({
  subject,
  activity,
  ...more,
});
const leaderless = (name: string): SubjectReport => member(name, 'failing', { needs: ['store'] });
const answer = (name: string, status: MemberEvidence['status'] = 'follows-leader'): MemberEvidence => ({
  name,
  votes: true,
  status,
});
const LOST = { ageMs: 30_000 };

function derive(hosts: readonly HostEvidence[], more: Partial<HealthEvidence> = {}) {
  const all = deriveConditions({ now: NOW, hosts, ...more });
  return { ...Object.fromEntries(all.map((condition) => [condition.id, condition])), health: healthOf(all) };
}

describe('a component', () => {
  const crashLoop = { problem: { text: 'it exits with code 1', next: 'reknit incident web-1-x' } };

  it('is down on every host when its instances fail on other hosts', () => {
    const seen = derive([
      host('a', { subjects: [web(1, 'elsewhere'), web(2, 'elsewhere')] }),
      host('b', { subjects: [web(1, 'failing', crashLoop)] }, { ageMs: 700 }),
      host('c', { subjects: [web(2, 'failing', crashLoop)] }),
    ]);
    expect(seen.health).toBe('unavailable');
    expect(seen['component/web']).toMatchObject({ state: 'down', outage: true, evidenceAt: NOW - 700, nextOn: 'b' });
    expect(describeCondition(seen['component/web'])).toBe(
      'web is down: 0 of 2 instances serve; web-1 on b is down: it exits with code 1; web-2 on c is down: it exits with code 1; next, on b:  reknit incident web-1-x',
    );
  });

  it('is unknown while an instance that is not confirmed here may run on a host that was never heard', () => {
    const here = host('a', { subjects: [web(1, 'failing', { needs: ['store'] })] });
    expect(derive([here, { name: 'b' }])['component/web']).toMatchObject({ state: 'unknown', outage: true });
    expect(derive([here, host('b')])['component/web'].state).toBe('down');
  });

  it.each([
    ['both have lasted', { isLasting: true }, { isLasting: true }, undefined],
    ['it has not served yet', {}, { isLasting: true }, true],
    ['the start has only just begun', { isLasting: true }, {}, true],
    ['that is in maintenance', { isLasting: true }, { isLasting: true, maintenanceMs: 60_000 }, true],
  ])('is excused by the start of its dependency, but not for long: %s', (_, own, ofDependency, expected) => {
    const api: SubjectReport = { subject: 'api-1', component: 'api', activity: 'starting', ...ofDependency };
    const seen = derive([host('a', { subjects: [web(1, 'failing', { needs: ['api'], ...own }), api] })]);
    expect([seen['component/web'].expected, seen['component/api'].expected]).toEqual([expected, true]);
  });

  it('is degraded while one instance serves', () => {
    const seen = derive([host('a', { subjects: [web(1, 'serving'), web(2, 'failing')] })]);
    expect(seen['component/web'].state).toBe('degraded');
    expect(seen['component/web'].outage).toBeUndefined();
  });

  it('is unknown, not ok, when the last report of its host said that it served', () => {
    const seen = derive([host('a'), host('b', { subjects: [web(1, 'serving')] }, LOST)]);
    expect(seen['component/web']).toMatchObject({ state: 'unknown', outage: true, causedBy: 'host/b', evidenceAt: NOW - 30_000 });
  });

  it('is ok again once another host has taken the instance of a lost one', () => {
    const seen = derive([host('a', { subjects: [web(1, 'serving')] }), host('b', { subjects: [web(1, 'serving')] }, LOST)]);
    expect([seen['component/web'].state, seen['host/b'].state, seen.health]).toEqual(['ok', 'down', 'degraded']);
  });

  it.each([
    ['a start', web(1, 'starting')],
    ['an orderly stop', web(1, 'stopped')],
    ['a maintenance', web(1, 'failing', { maintenanceMs: 1000 })],
  ])('is expected to be down during %s, unless another instance has failed', (_, planned) => {
    expect(derive([host('a', { subjects: [planned] })])['component/web']).toMatchObject({ state: 'down', expected: true });
    expect(derive([host('a', { subjects: [planned, web(2, 'failing')] })])['component/web'].expected).toBeUndefined();
  });

  it('names a dependency as its cause, and is expected to wait for a job that runs', () => {
    const waiting = web(1, 'failing', { needs: ['db'] });
    const db = { subject: 'db-1', component: 'db' };
    expect(derive([host('a', { subjects: [waiting, { ...db, activity: 'failing' }] })])['component/web'].causedBy).toBe(
      'component/db',
    );
    const seen = derive([host('a', { subjects: [waiting, { ...db, activity: 'starting', isJob: true }] })]);
    expect(seen['component/web']).toMatchObject({ causedBy: 'component/db', expected: true });
    expect(seen['component/db'].outage).toBeUndefined();
  });

  it('loses the instance of a lost host when the fleet is scaled down, but not when one host is', () => {
    const declared = (revision: number, ofFleet: number) => ({
      revision,
      stamp: { revision: ofFleet, madeAt: 0, term: 1, sequence: 1 },
      isChanging: false,
      components: [{ name: 'web', mark: '', hosts: ['a', 'b'] }],
    });
    const lost = host('b', { subjects: [web(1, 'serving')], declaration: declared(2, 2) }, LOST);
    const stateWith = (report: Partial<HostReport>) => derive([host('a', report), lost])['component/web']?.state;
    expect(stateWith({ declaration: declared(3, 3) })).toBeUndefined();
    expect(stateWith({ declaration: declared(3, 2) })).toBe('unknown');
    expect(stateWith({ declaration: declared(3, 3), subjects: [web(1, 'elsewhere')] })).toBe('unknown');
  });

  it('is not excused by a job on another host that was stopped in order', () => {
    const job = { subject: 'migrate-1', component: 'migrate', activity: 'stopped', isJob: true } as const;
    const seen = derive([
      host('a', { subjects: [web(1, 'failing', { needs: ['migrate'] })] }),
      host('b', { subjects: [job], isStopping: true }, LOST),
    ]);
    expect([seen['component/web'].outage, seen['component/web'].expected]).toEqual([true, undefined]);
  });

  it.each([
    [undefined, undefined],
    [DAY, true],
  ])('that is fenced because other hosts have stopped is expected only in their maintenance (%s)', (maintenanceMs, expected) => {
    const seen = derive([
      host('a', { subjects: [leaderless('a'), web(1, 'failing', { needs: ['store'] })], store: REFUSED }),
      ...['b', 'c'].map((name) => host(name, { subjects: [member(name, 'stopped')], isStopping: true, maintenanceMs }, LOST)),
    ]);
    expect([seen.store.expected, seen['component/web'].expected]).toEqual([true, expected]);
  });
});

describe('a host', () => {
  it.each([
    ['is lost', LOST, 'down', undefined],
    ['has left', { hasLeft: true }, 'down', true],
    ['has sent no readable report', { report: undefined }, 'unknown', true],
    ['was never heard', { report: undefined, ageMs: undefined }, 'unknown', undefined],
  ])('that %s is not ok', (_, more, state, expected) => {
    const condition = derive([host('a'), host('b', {}, more)])['host/b'];
    expect([condition.state, condition.expected]).toEqual([state, expected]);
  });

  it('may be away for as long as its maintenance lasts', () => {
    const after = (ageMs: number) => derive([host('a'), host('b', { maintenanceMs: 60_000 }, { ageMs })])['host/b'].expected;
    expect([after(59_000), after(61_000)]).toEqual([true, undefined]);
  });
});

describe('the store', () => {
  it('names the external etcd that is lost, and is the cause of the instances that it ends', () => {
    const store = { ...REFUSED, external: ['http://etcd:2379'] };
    const seen = derive([host('a', { store, subjects: [web(1, 'failing', { needs: ['store'] })] })]);
    expect(seen.store).toMatchObject({ state: 'down', next: 'etcdctl --endpoints http://etcd:2379 endpoint health' });
    expect(seen['component/web'].causedBy).toBe('store');
  });

  it('is degraded while only one host cannot reach it', () => {
    expect(derive([host('a', { store: REFUSED }), host('b', { store: SERVED })]).store).toMatchObject({
      state: 'degraded',
      reason: expect.stringContaining('host a cannot read'),
    });
  });

  it('is not said to serve once all its members are down', () => {
    const reasonWith = (first: SubjectReport['activity']): string =>
      derive([host('a', { store: SERVED, subjects: [member('n1', first), member('n2', 'stopped')] })]).store.reason;
    expect(reasonWith('serving')).toBe('it serves, but n2 is down');
    expect(reasonWith('stopped')).toBe('it served the last read, but n1 is down, n2 is down');
  });

  it('is expected to be lost after two planned stops, but not after one stop and one failure', () => {
    const withThird = (third: SubjectReport) =>
      derive([host('a', { store: REFUSED, subjects: [leaderless('n1'), member('n2', 'stopped'), third] })]);
    expect(withThird(member('n3', 'stopped')).store).toMatchObject({ state: 'down', expected: true });
    const seen = withThird(member('n3', 'failing', { problem: { text: 'its disk is full' } }));
    expect(seen.store).toMatchObject({ reason: expect.stringContaining('n3: its disk is full'), causedBy: 'member/n3' });
    expect([seen.store.expected, seen['member/n1'].causedBy]).toEqual([undefined, 'store']);
  });

  it('names an unusable certificate instead of a missing majority', () => {
    const certificates = { problem: { kind: 'unusable', text: 'it lacks clientAuth', next: 'reknit certs renew' } } as const;
    const seen = derive([host('a', { store: REFUSED, certificates, subjects: [leaderless('n1')] })]);
    expect(seen.store).toMatchObject({ reason: 'it lacks clientAuth', next: 'reknit certs renew', causedBy: 'certificates/a' });
  });

  it('believes the direct answers of members over a report', () => {
    const hosts = [host('a', { store: SERVED, subjects: ['n1', 'n2', 'n3'].map((name) => member(name, 'serving')) })];
    expect(derive(hosts, { members: [answer('n1'), answer('n2'), answer('n3', 'unreachable')] }).health).toBe('degraded');
    expect(derive(hosts, { members: [answer('n1'), answer('n2', 'no-leader'), answer('n3', 'unreachable')] }).health).toBe(
      'unavailable',
    );
  });

  it('is not healthy while a member of this host is missing from its list', () => {
    const seen = derive([host('a', { store: SERVED, subjects: [member('n2', 'serving')] })], { members: [answer('n1')] });
    expect(seen['member/n2']).toMatchObject({ state: 'degraded', reason: 'the cluster does not list it as a member' });
  });
});

describe('the backup', () => {
  const whole = { runsHere: true, hasRunner: true, atRiskMs: 1000, confirmedAgoMs: 5000 };

  it.each([
    ['ok', {}],
    ['unknown', { confirmedAgoMs: 61_000 }],
    ['unknown', { confirmedAgoMs: undefined }],
    ['unknown', { atRiskMs: undefined }],
    ['unknown', { hasRunner: false }],
    ['degraded', { atRiskMs: 61_000 }],
    ['degraded', { problem: { text: 'the bucket is full' } }],
    ['down', { atRiskMs: undefined, problem: { text: 'the key does not fit' } }],
  ])('is %s with %o on the host that runs it', (state, change) => {
    const hosts = [host('a', { backup: { ...whole, runsHere: false } }), host('b', { backup: { ...whole, ...change } })];
    expect(derive(hosts).backup.state).toBe(state);
  });
});

it('a certificate is degraded only in its last week', () => {
  const problem = { kind: 'expiring', text: 'it expires' } as const;
  const withDays = (days: number) => derive([host('a', { certificates: { expiresInMs: days * DAY, problem } })]).health;
  expect([withDays(20), withDays(6)]).toEqual(['healthy', 'degraded']);
});

it('the local verdict leaves out other hosts and their instances, but not the store', () => {
  const local = (store: HostReport['store']) =>
    healthOf(
      deriveConditions(
        localEvidence({
          now: NOW,
          hosts: [host('a', { store, subjects: [web(1, 'serving'), web(2, 'elsewhere')] }), host('b', {}, LOST)],
        }),
      ),
    );
  expect([local(SERVED), local(REFUSED)]).toEqual(['healthy', 'degraded']);
});

it("a host alone is healthy with its instance of a fleet's database, once that has reported a role", () => {
  const instance = { ...web(1, 'serving'), isDatabase: true };
  const local = (replicas) =>
    healthOf(
      deriveConditions(localEvidence({ now: NOW, hosts: [host('a', { store: SERVED, subjects: [instance], replicas })] })),
    );
  expect(local([{ name: 'a', subject: instance.subject, component: instance.component }])).toBe('healthy');
  expect(local(undefined)).not.toBe('healthy');
});

it('nothing is healthy without fresh evidence for every host, instance and the store', async () => {
  const ages = fc.constantFrom(0, 0, 0, 0, 1000, FRESH_MS + 1, undefined);
  const activity = fc.constantFrom('serving', 'serving', 'serving', 'elsewhere', 'elsewhere', ...ACTIVITIES);
  const anyHost = fc.record({
    ageMs: ages,
    store: fc.constantFrom(SERVED, SERVED, SERVED, REFUSED),
    activities: fc.tuple(activity, activity),
  });
  let healthy = 0;
  await fc.assert(
    fc.property(fc.tuple(anyHost, anyHost), (drawn) => {
      const hosts = drawn.map(({ ageMs, store, activities }, at) =>
        host('ab'[at], { store, subjects: activities.map((each, index) => web(index + 1, each)) }, { ageMs }),
      );
      const isTrue =
        drawn.every(({ ageMs, store }) => ageMs <= FRESH_MS && store === SERVED) &&
        [0, 1].every((index) => {
          const claims = drawn.map(({ activities }) => activities[index]);
          return claims.includes('serving') || (claims.includes('finished') && !claims.includes('impaired'));
        });
      expect(derive(hosts).health === 'healthy').toBe(isTrue);
      healthy += Number(isTrue);
    }),
    { numRuns: 1000 },
  );
  expect(healthy).toBeGreaterThan(10);
});

it('the stop of a component that only a trace has led to excuses no failure', () => {
  const subjects = [web(1, 'failing', { needs: ['db'], tracedNeeds: ['db'] }), member('db-1', 'stopped', { component: 'db' })];
  expect(derive([host('a', { subjects })])['component/web']).not.toHaveProperty('expected');
});

describe('a member without an agent', () => {
  const withThird = (more: Partial<MemberEvidence>) =>
    derive([], { members: [answer('n1'), answer('n2'), { ...answer('n3'), ...more }] });

  it('is degraded while it keeps the data of a fork', () => {
    const seen = withThird({ keptFork: '/data/set-aside-1' });
    expect(seen.health).toBe('degraded');
    expect(describeCondition(seen['member/n3'])).toContain('/data/set-aside-1 may hold acknowledged writes');
  });

  it('is down while it has another history, and says so', () => {
    const seen = withThird({ status: 'no-leader', forked: 'its history parts at entry 7' });
    expect(describeCondition(seen['member/n3'])).toContain('is down: it refuses clients: its history parts at entry 7');
  });
});
