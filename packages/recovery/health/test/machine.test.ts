// From what a host reports of its machine to conditions and pages.
import { say } from '@reknit/base/codes';
import { explanationOf } from '@reknit/diagnosis';
import { enter, type HumanPage } from '@reknit/model';
import { describe, expect, test } from 'vitest';
import { detectedIncident } from '../../engine/test/support/incidents.js';
import { emptyMemory, remember } from '../../model/src/state/journal/entries.js';
import { BLANK_PAGER_MEMORY, decidePages, deriveConditions, withKilledProcesses } from '../src/index.js';

const [MINUTE, HOUR, DAY] = [60_000, 3_600_000, 86_400_000];

const disk = (more: object) => ({
  ...{ name: '/srv', path: '/srv', mounts: ['/srv', '/data'], components: ['web'] },
  ...{ trouble: 'full', forMs: 0, unit: 'bytes', free: 0, total: 1e10, ...more },
});
const certificate = (leftMs: number, more: object = {}) => ({
  ...{ component: 'web', name: 'shop.test', address: '127.0.0.1:443', endsAt: 1.8e12, leftMs, lifeMs: 90 * DAY, ...more },
});
const cause = (name: string, summary: ReturnType<typeof say>, location = 'host') => ({
  ...{ name, confidence: 'confirmed', location, restartCures: false, evidence: [] },
  ...explanationOf({ summary, nextStep: say('fix.disk-full') }),
});
const FULL = cause('disk-full', say('cause.disk-full', { mount: '/data' }));
const web = (more: object = {}) => ({ subject: 'web-1', component: 'web', activity: 'serving', ...more });
const down = (rootCause?: object, more: object = {}) =>
  web({ activity: 'failing', problem: { text: 'it has exited' }, forMs: 0, rootCause, ...more });

function hostWith(machine: object, subjects: readonly object[] = [web()]) {
  const report = { subjects, machine: { disks: [], certificates: [], kills: [], ...machine }, canPage: true, alarms: [] };
  return { name: 'a', isLocal: true, ageMs: 0, report };
}

const conditionsOf = (...hosts: readonly object[]) => deriveConditions({ now: 1e12, hosts } as never);
const named = (id: string, ...hosts: readonly object[]) => conditionsOf(...hosts).find((each) => each.id === id);

function agent() {
  const journal = emptyMemory();
  let [memory, now] = [BLANK_PAGER_MEMORY, 1e12];
  const subjects = {
    ...{ conditionIdOf: () => undefined, componentOf: () => undefined, well: () => [], hasFinished: () => false },
    ...{ resolvedElsewhere: () => undefined, isBeingExamined: () => false, findingsOf: () => ({}) },
  };
  /** Reviews 60 times, and returns the pages of that time. */
  return (ms: number, host: object): HumanPage[] =>
    Array.from({ length: 60 }).flatMap(() => {
      now += ms / 60;
      const output = decidePages(memory, {
        ...{ now, wall: now, stamp: now, needs: [], host: 'a', agentId: 'a', hosts: [host], channels: [{}], subjects },
        ...{ openPages: journal.unresolvedPages, usedKeys: journal.pageKeys, incidents: journal.incidents },
        ...{
          conditions: deriveConditions({ now, hosts: [host] } as never),
          isDelivered: () => true,
          latenessMs: 0,
          isStopping: false,
        },
      } as never);
      memory = output.memory;
      for (const page of output.pages) {
        remember(journal, { kind: 'page', page });
        remember(journal, { kind: 'paged', key: page.key });
      }
      for (const { kind, id, condition } of output.incidents as never as {
        kind: string;
        id: string;
        condition: { id: string };
      }[]) {
        const detected = {
          ...detectedIncident(id, now),
          id,
          subject: condition?.id,
          cause: { kind: 'root', evidence: '', problem: 'condition' },
        };
        if (kind === 'open')
          remember(journal, { kind: 'incident', incident: enter(detected as never, { kind: 'escalated', at: now, reason: '' }) });
        if (kind === 'resolve') journal.incidents.delete(id);
      }
      return output.pages;
    });
}

const told = (pages: readonly HumanPage[]) =>
  pages.map(({ text, audiences }) => `${audiences?.at(-1)?.severity} ${text.split('\n')[0]}`);

describe('a disk', () => {
  test('that fills up is a warning with the time left, what grows and one step', () => {
    const consumer = { path: '/srv/debug.log', amount: 6e9, isGrowing: true, holder: 'pid 7 (node)' };
    const [page, ...others] = agent()(
      MINUTE,
      hostWith({ disks: [disk({ trouble: 'filling', free: 2e9, leftMs: 3 * HOUR, consumer })] }),
    );
    expect([others, page?.audiences]).toEqual([[], [{ severity: 'warning', components: ['web'] }]]);
    expect(page?.text).toMatch(/^the disk of \/srv is filling up: about 3 h are left, with 2 GB of 10 GB free\n/);
    expect(page?.text).toContain('/srv/debug.log is growing, and has 6 GB, and is held open by pid 7 (node)');
    expect(page?.text).toMatch(/to fix +free space, or enlarge the disk; run {2}du -x -h -d 2 \/srv\n/);
  });

  test('is no page beside the outage that it causes, but one if it stays full after that', () => {
    const during = agent();
    expect(during(MINUTE / 3, hostWith({ disks: [disk({})] }))).toEqual([]);
    expect(told(during(3 * MINUTE, hostWith({ disks: [disk({})] }, [down(FULL)])))).toEqual([
      expect.stringMatching(/^critical web is down/),
    ]);
    expect(told(during(MINUTE, hostWith({ disks: [disk({})] })))).toEqual([
      expect.stringContaining('resolved: web'),
      'warning the disk of /srv is full: 0 B of 10 GB are free',
    ]);
  });

  test('has a page of its own beside an outage with another cause', () => {
    const elsewhere = cause('disk-full', say('cause.disk-full', { mount: '/var' }));
    expect(agent()(MINUTE, hostWith({ disks: [disk({})] }, [down(elsewhere)]))).toHaveLength(2);
  });

  test('is told again when an old warning comes true, and its warning holds back no outage', () => {
    const during = agent();
    const low = hostWith({ disks: [disk({ trouble: 'low' })] });
    expect([...during(MINUTE, low), ...during(HOUR, low)]).toHaveLength(1);
    expect(told(during(MINUTE, hostWith({ disks: [disk({ forMs: MINUTE })] })))).toEqual([
      expect.stringContaining('/srv is full'),
    ]);
    expect(told(during(MINUTE, hostWith({ disks: [disk({})] }, [down(FULL)])))).toEqual([
      expect.stringMatching(/^critical web is down/),
    ]);
  });

  test('is not called well by an agent that has not looked yet', () => {
    const during = agent();
    during(MINUTE, hostWith({ disks: [disk({})] }));
    expect(during(MINUTE, hostWith({ isPending: true }))).toEqual([]);
    expect(told(during(MINUTE, hostWith({})))).toEqual(['warning resolved: the disk of /srv no longer needs attention']);
  });

  test('of a fleet is named with its host, and has an id that can be typed', () => {
    const other = { ...hostWith({ disks: [disk({ name: '/my disk' })] }, []), name: 'b', isLocal: false };
    expect(named('disk/b:/my_disk', hostWith({}), other)).toMatchObject({ name: 'b:/my disk', nextOn: 'b' });
  });
});

describe('a certificate', () => {
  test.each([
    [15 * DAY, 365 * DAY, 'ok'],
    [13 * DAY, 90 * DAY, 'degraded'],
    [2 * DAY, 6 * DAY, 'ok'],
    [20 * HOUR, 6 * DAY, 'degraded'],
  ])('with %i ms left of %i is %s', (leftMs, lifeMs, state) => {
    const host = hostWith({ certificates: [certificate(leftMs, { lifeMs })] });
    expect([named('tls/shop.test', host)?.state, named('component/web', host)?.state]).toEqual([state, 'ok']);
  });

  test('is told again on its last day', () => {
    const during = agent();
    const ending = hostWith({ certificates: [certificate(9 * DAY)] });
    expect([...during(MINUTE, ending), ...during(8 * DAY, ending)]).toHaveLength(1);
    expect(told(during(MINUTE, hostWith({ certificates: [certificate(20 * HOUR)] })))).toEqual([
      expect.stringContaining('it ends in 20 h'),
    ]);
  });

  test('that has ended is one outage, which covers the callers', () => {
    const refused = cause('certificate-expired', say('cause.certificate-expired', { service: 'a service' }), 'dependency');
    const host = hostWith({ certificates: [certificate(-HOUR, { newerFile: '/tls/shop.pem' })] }, [
      web(),
      down(refused, { subject: 'job-1', component: 'job' }),
    ]);
    expect(named('component/job', host)?.causedBy).toBe('component/web');
    const pages = agent()((10 * MINUTE) / 3, host);
    expect(told(pages)).toEqual(['critical web is down: its TLS certificate for shop.test has expired (confirmed)']);
    expect(pages[0]?.text).toMatch(/\/tls\/shop.pem holds a newer certificate[\s\S]*to fix +reload web/);
  });

  test('of one site among several is critical, and leaves room for the page of a crash', () => {
    const [during, certificates] = [agent(), [certificate(-HOUR), certificate(60 * DAY, { name: 'blog.test' })]];
    expect(told(during(MINUTE, hostWith({ certificates })))).toEqual([
      expect.stringMatching(/^critical web is degraded: its TLS certificate/),
    ]);
    const absent = certificates.map((each) => ({ ...each, isAbsent: true }));
    expect(told(during(MINUTE, hostWith({ certificates: absent }, [down()])))).toEqual([
      expect.stringMatching(/^critical web is down/),
    ]);
  });

  test.each([
    ['a stopped service', { isAbsent: true }, web({ activity: 'stopped' })],
    ['a service in maintenance', {}, web({ maintenanceMs: HOUR })],
  ])('of %s pages nobody', (_name, more, subject) => {
    expect(agent()(MINUTE, hostWith({ certificates: [certificate(-HOUR, more)] }, [subject]))).toEqual([]);
  });

  test('that a probe is told to accept is a warning after its end', () => {
    const host = hostWith({ certificates: [certificate(-HOUR, { isTolerated: true })] });
    expect(told(agent()(MINUTE, host))).toEqual([
      expect.stringMatching(/^warning the certificate of shop.test is no longer valid/),
    ]);
  });
});

describe('a kill for memory', () => {
  const killed = (...agoMs: number[]) => ({ kills: [{ component: 'web', agoMs }] });

  test.each([
    [[9 * MINUTE], 'degraded'],
    [[11 * MINUTE], undefined],
    [[50 * MINUTE, 110 * MINUTE], 'degraded'],
    [[50 * MINUTE, 5 * HOUR], undefined],
  ])('%j ms ago leaves the state %s', (agoMs, state) =>
    expect(named('memory/web', hostWith(killed(...agoMs)))?.state).toBe(state),
  );

  test('of a worker is a warning', () => {
    expect(told(agent()(MINUTE, hostWith(killed(5000))))).toEqual([
      'warning the memory of web is running short: the kernel killed one of its processes 5 s ago',
    ]);
  });

  test('explains the outage that begins with it, and gets no page after that', () => {
    const during = agent();
    expect(told(during(MINUTE, hostWith(killed(5000), [down()])))).toEqual([
      expect.stringMatching(/^critical web is down: .*out of memory/),
    ]);
    expect(told(during(4 * MINUTE, hostWith(killed(MINUTE))))).toEqual([expect.stringContaining('resolved: web')]);
  });

  test('of the main process is counted from its exit, and only once', () => {
    const exit = (onset: number) => ({ subject: 'web-1', patient: { exit: { oomKilled: true } }, moments: { onset } }) as never;
    const all = withKilledProcesses(killed(3000).kills, [exit(1000), exit(99_000)], { now: 100_000, componentOf: () => 'web' });
    expect(all).toEqual(killed(3000, 99_000).kills);
  });
});
