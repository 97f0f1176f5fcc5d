// Three engines that exchange their reports once a second, as gossip does.
import { render } from '@reknit/base/codes';
import { FailureDetector } from '@reknit/failure-detector';
import { type HostEvidence, healthOf, type PageChannel } from '@reknit/health';
import type { HumanPage, Policy } from '@reknit/model';
import { describe, expect, it, onTestFinished, vi } from 'vitest';
import { failing } from '../../../engine/test/support/components.js';
import { fleet, HOSTS, hostsOf, stored } from '../../../engine/test/support/fleet.js';
import { skills } from '../../../engine/test/support/skills.js';
import { World } from '../../../engine/test/support/world.js';
import { isFence } from '../../../model/src/incident.js';

const WAIT_LONG = [['wait'], ['page']] as const;

async function linkedFleet(policy: Partial<Policy> = {}, channel: Partial<PageChannel> = { resolved: true }) {
  const pages: HumanPage[] = [];
  const ill = new Set<string>();
  const apart = new Set<string>();
  const mute = new Set<string>();
  const heard = new Map<string, { at: number; report: HostEvidence['report'] }>();
  /** Without the promises of the others, a host that loses the store fences its instances. */
  const network = { travelMs: 0, dropsPromises: false };
  let world: World | undefined;
  const announce = (from: string): void => {
    const agent = all?.agents.get(from);
    for (const to of HOSTS) {
      if (!agent?.alive || apart.has(from) !== apart.has(to)) continue;
      const message = { at: world.clock.now(), report: structuredClone(agent.engine.hostReport()) };
      if (network.dropsPromises && message.report?.hold) message.report.hold.promised = [];
      if (network.travelMs === 0) heard.set(`${from}>${to}`, message);
      else world.clock.after(network.travelMs, () => heard.set(`${from}>${to}`, message));
    }
  };
  const hostsFor = (to: string): HostEvidence[] =>
    HOSTS.filter((name) => name !== to).map((name) => {
      const last = heard.get(`${name}>${to}`);
      return { name, ageMs: last && world.clock.now() - last.at, report: last?.report };
    });
  const send = async (page: HumanPage): Promise<void> => {
    if (mute.has(page.host)) throw new Error('no route');
    pages.push(page);
  };
  let all: Awaited<ReturnType<typeof fleet>> | undefined;
  all = await fleet(policy, {
    actions: [],
    pages: [{ name: 'pager', send, ...channel }],
    signals: (subject) => (ill.has(subject) ? [failing(world.clock.wall())] : []),
    health: (name) => ({
      fleet: { hosts: () => hostsFor(name), announce: () => announce(name) },
      externalStore: { endpoints: () => ['http://etcd'] },
    }),
  });
  world = all.world;
  const gossip = (): void => {
    HOSTS.forEach(announce);
    world.clock.after(1000, gossip);
  };
  gossip();
  await world.clock.advance(3000);
  const { agents } = all;
  return {
    world,
    agents,
    pages,
    ill,
    apart,
    mute,
    network,
    announce,
    /** Waits, and returns the pages of that time. */
    within: async (ms: number): Promise<string[]> => {
      const before = pages.length;
      await world.clock.advance(ms);
      return pages.slice(before).map(({ host, conditions, resolved }) => `${host}: ${resolved ? 'resolved ' : ''}${conditions}`);
    },
    healthOn: (host: string) => healthOf(agents.get(host).engine.conditions()),
    loseStore: () => HOSTS.forEach((host) => void world.cutOff.add(host)),
    restartAgent: (host: string) => agents.set(host, agents.get(host).restart()),
  };
}

it('the incident of a condition has codes from which its texts can be made in any language', async () => {
  const { agents, apart, within, pages } = await linkedFleet();
  apart.add('a');
  await within(120_000);
  const { phase, cause } = agents
    .get('b')
    .engine.incidents()
    .find(({ subject }) => subject === 'host/a');
  expect([render(phase), render(cause)]).toEqual([phase.reason, cause.evidence]);
  expect(pages.find(({ host }) => host === 'b')).toMatchObject({
    code: 'host.lost',
    text: expect.stringMatching(/^host a is down: its agent has not been heard/),
  });
});

it('agents that stall agree on one page, although their reports are slow', async () => {
  const { apart, network, within } = await linkedFleet();
  const stalls = vi.spyOn(FailureDetector.prototype, 'ownLateness').mockReturnValue(90);
  onTestFinished(() => stalls.mockRestore());
  network.travelMs = 1500;
  apart.add('a');
  expect((await within(120_000)).filter((page) => !page.startsWith('a:'))).toEqual([expect.stringMatching(/^b: host\/a/)]);
});

it('a host that stops everything does not report the instances of other hosts as stopped', async () => {
  const { world, agents } = await linkedFleet();
  const { engine } = agents.get('b');
  const elsewhere = () =>
    engine
      .hostReport()
      ?.subjects.filter(({ activity }) => activity === 'elsewhere')
      .map(({ subject }) => subject);
  const before = elsewhere();
  void engine.stopAll('ada');
  await world.clock.until(() => engine.status().subjects.every(({ state }) => state === 'parked'));
  expect(before).not.toEqual([]);
  expect(elsewhere()).toEqual(expect.arrayContaining(before ?? []));
});

describe('a lost store', () => {
  it('is one page for the fleet, whose service goes on, and one more when it is back', async () => {
    const { world, agents, within, loseStore, healthOn, pages } = await linkedFleet();
    expect(HOSTS.map(healthOn)).toEqual(['healthy', 'healthy', 'healthy']);
    loseStore();
    expect(await within(20_000)).toEqual([expect.stringMatching(/^a: store/)]);
    expect(pages[0].text).toMatch(/^the store is down: the etcd at http:\/\/etcd does not serve \(connection refused\)/);
    const now = agents.get('b').engine.why().now.join();
    expect([now.includes('the store is down'), now.includes('web is down')]).toEqual([true, false]);
    expect(await within(600_000)).toEqual([]);
    world.cutOff.clear();
    expect(await within(60_000)).toEqual([expect.stringMatching(/^a: resolved store/)]);
    expect(stored(world).filter(({ subject }) => subject === 'store')).toMatchObject([{ phase: { kind: 'resolved' } }]);
  });

  it('is one page for the fleet and for the service that it ends, if the promises of the hosts do not arrive', async () => {
    const { world, agents, within, network, loseStore } = await linkedFleet();
    network.dropsPromises = true;
    loseStore();
    expect(await within(20_000)).toEqual([expect.stringMatching(/^a: store/)]);
    expect(agents.get('b').engine.why().now.join()).toMatch(/the store is down.*web is down/);
    expect(await within(600_000)).toEqual([]);
    world.cutOff.clear();
    expect(await within(60_000)).toEqual([expect.stringMatching(/^a: resolved store/)]);
  });

  it('gives no page if it is back within seconds', async () => {
    const { world, within, loseStore } = await linkedFleet();
    loseStore();
    expect(await within(6000)).toEqual([]);
    world.cutOff.clear();
    expect(await within(60_000)).toEqual([]);
  });

  it('is not paged again by the next agent, which announces its end', async () => {
    const { world, within, loseStore, restartAgent } = await linkedFleet();
    loseStore();
    expect(await within(20_000)).toHaveLength(1);
    restartAgent('a');
    expect(await within(300_000)).toEqual([]);
    world.cutOff.clear();
    expect(await within(60_000)).toEqual([expect.stringMatching(/^a: resolved store/)]);
  });

  it('has its end announced by another host if the one that paged is lost', async () => {
    const { world, agents, within, loseStore, pages } = await linkedFleet();
    loseStore();
    await within(20_000);
    world.loseHost(agents.get('a'));
    expect(await within(20_000)).toEqual([]);
    world.cutOff.clear();
    expect(await within(15_000)).toEqual([expect.stringMatching(/^b: resolved store/)]);
    expect(pages[1].incident).toBe(pages[0].incident);
  });

  it('is paged by another host if the first cannot reach the pager', async () => {
    const { within, loseStore, mute } = await linkedFleet();
    mute.add('a');
    loseStore();
    expect(await within(20_000)).toEqual([expect.stringMatching(/^b: store/)]);
  });

  it.each([
    [undefined, 1],
    [false, 0],
  ])('has its end told to a channel with resolved: %s %i times', async (resolved, times) => {
    const { world, within, loseStore } = await linkedFleet({}, { resolved });
    loseStore();
    await within(20_000);
    world.cutOff.clear();
    expect(await within(60_000)).toHaveLength(times);
  });
});

describe('a lost host', () => {
  it('is paged once, after a minute, although its instance has moved', async () => {
    const { world, agents, within, healthOn } = await linkedFleet();
    world.loseHost(agents.get('a'));
    expect(await within(60_000)).toEqual([]);
    expect([hostsOf(world, 'n1').length, healthOn('c')]).toEqual([1, 'degraded']);
    expect(await within(10_000)).toEqual(['b: host/a']);
    expect(await within(600_000)).toEqual([]);
    agents.set('a', world.startAgent('a'));
    expect(await within(30_000)).toEqual(['b: resolved host/a']);
  });

  it('gives no page until its maintenance is over', async () => {
    const { world, agents, within } = await linkedFleet();
    agents.get('a').engine.pause({ forMs: 600_000, by: 'ada' });
    await within(2000);
    world.loseHost(agents.get('a'));
    expect(await within(590_000)).toEqual([]);
    expect(await within(80_000)).toEqual(['b: host/a']);
  });

  it('gives no page after an orderly stop', async () => {
    const { world, agents, within, healthOn } = await linkedFleet();
    void agents.get('a').engine.stopAll('ada');
    await within(3000);
    world.loseHost(agents.get('a'));
    expect(await within(900_000)).toEqual([]);
    expect(healthOn('b')).toBe('degraded');
  });

  it('that is only cut off gives one page on each side', async () => {
    const { world, apart, within } = await linkedFleet();
    apart.add('c');
    world.cutOff.add('c');
    expect(await within(900_000)).toEqual([expect.stringMatching(/^c: store,.*host\/a,host\/b/), 'a: host/c']);
  });
});

describe('a service', () => {
  it('whose instances all fail their probes is paged once, with the answer, while it is still under repair', async () => {
    const { world, ill, within, pages } = await linkedFleet({ ladder: WAIT_LONG });
    for (const subject of world.subjects) ill.add(subject);
    expect(await within(20_000)).toEqual(['a: component/web']);
    expect(pages[0]).toMatchObject({
      outage: true,
      text: expect.stringContaining('web is down: its probe fails: http /health: 500'),
    });
    expect(await within(600_000)).toEqual([]);
    ill.clear();
    expect(await within(60_000)).toEqual(['a: resolved component/web']);
  });

  it('that three supervisors give up at once is one page', async () => {
    const { world, ill, within, pages } = await linkedFleet({ ladder: [['page']] });
    for (const subject of world.subjects) ill.add(subject);
    await within(600_000);
    expect(pages).toMatchObject([{ verdict: 'unhealthy', conditions: ['component/web'], outage: true }]);
  });

  it('still has the page of an instance that stays broken when the outage is over', async () => {
    const { world, ill, within, pages } = await linkedFleet({ ladder: WAIT_LONG });
    for (const subject of world.subjects) ill.add(subject);
    await within(120_000);
    ill.delete('n1');
    ill.delete('n2');
    expect(await within(60_000)).toEqual(['a: resolved component/web', 'c: component/web']);
    expect(pages.at(-1)).toMatchObject({ subject: 'n3', verdict: 'unhealthy' });
  });

  it('pages an instance that stays broken only after its maintenance', async () => {
    const { world, agents, ill, within } = await linkedFleet({ ladder: WAIT_LONG });
    for (const subject of world.subjects) ill.add(subject);
    await within(120_000);
    agents.get('c').engine.pause({ forMs: 100_000, by: 'ada' });
    ill.delete('n1');
    ill.delete('n2');
    expect(await within(90_000)).toEqual(['a: resolved component/web']);
    expect(await within(30_000)).toEqual(['c: component/web']);
  });

  it('that is degraded and only observed is paged after five minutes, and again when it goes down', async () => {
    const { agents, ill, within } = await linkedFleet();
    for (const { engine } of agents.values()) engine.setMode({ mode: 'observe', by: 'ada' });
    ill.add('n2');
    expect(await within(295_000)).toEqual([]);
    expect(await within(15_000)).toEqual([expect.stringMatching(/: component\/web$/)]);
    ill.add('n1').add('n3');
    expect(await within(20_000)).toEqual([expect.stringMatching(/: component\/web$/)]);
  });

  it('that goes down while its page is proposed has the outage proposed too, so that no two hosts send it', async () => {
    const { world, agents, ill, pages, announce } = await linkedFleet();
    const alarms = () => [...agents.values()].flatMap(({ engine }) => engine.hostReport().alarms);
    for (const { engine } of agents.values()) engine.setMode({ mode: 'observe', by: 'ada' });
    ill.add('n2');
    await world.clock.advance(295_000);
    await world.clock.until(() => alarms().length > 0);
    ill.add('n1').add('n3');
    HOSTS.forEach(announce);
    await world.clock.until(() => alarms().some(({ isOutage }) => isOutage));
    expect(pages).toEqual([]);
    await world.clock.advance(5000);
    expect(pages).toMatchObject([{ outage: true }]);
  });

  it('does not page an instance that has moved away and serves', async () => {
    const { world, agents, ill, within, pages } = await linkedFleet({ ladder: WAIT_LONG });
    for (const subject of world.subjects) ill.add(subject);
    await within(120_000);
    world.loseHost(agents.get('c'));
    ill.clear();
    await within(50_000);
    expect(hostsOf(world, 'n3')).toHaveLength(1);
    agents.set('c', agents.get('c').restart());
    await within(30_000);
    ill.add('n2');
    await within(5000);
    expect(pages.filter(({ subject }) => subject === 'n3')).toEqual([]);
  });

  it('is not paged in a maintenance', async () => {
    const { world, agents, ill, within, healthOn } = await linkedFleet();
    for (const { engine } of agents.values()) engine.pause({ forMs: 600_000, by: 'ada' });
    for (const subject of world.subjects) ill.add(subject);
    expect(await within(500_000)).toEqual([]);
    expect(healthOn('a')).toBe('unavailable');
  });
});

it.each([
  ['alone', false, ['store']],
  ['beside fenced instances', true, ['fence', 'fence', 'fence', 'store']],
])('the incident of a condition can be acknowledged %s, and stays the only one', async (_, dropsPromises, incidents) => {
  const { agents, network, within, loseStore } = await linkedFleet();
  network.dropsPromises = dropsPromises;
  loseStore();
  await within(20_000);
  const { engine } = agents.get('a');
  expect(
    engine.acknowledge(engine.status().open.find(({ subject }) => subject === 'store').id, 'ada').acknowledged,
  ).toMatchObject({ by: 'ada' });
  expect(await within(60_000)).toEqual([]);
  const open = [...agents.values()].flatMap((agent) => agent.engine.status().open);
  expect(open.map((each) => (isFence(each) ? 'fence' : each.subject)).sort()).toEqual(incidents);
});

async function pagedHost(options: object) {
  const pages: HumanPage[] = [];
  const world = new World({
    ...options,
    pages: [{ name: 'pager', resolved: true, send: async (page) => void pages.push(page) }],
  });
  const { engine } = await world.healthy();
  const within = async (ms: number): Promise<string[]> => {
    await world.clock.advance(ms);
    return pages.splice(0).map(({ text }) => text);
  };
  return { world, engine, within };
}

/** Member n2 shows an alarm that refuses writes while `isShown` says so. */
async function hostWithAlarm(isShown: () => boolean) {
  const alarm = { kind: 'store', alarm: 'nospace', detail: 'it stands', refusesWrites: true } as const;
  const signals = (subject: string) => (isShown() && subject === 'n2' ? [{ ...alarm, at: host.world.clock.wall() }] : []);
  const host = await pagedHost({ hasHealth: true, skills: skills({ actions: [], signals }) });
  return host;
}

it('a store that refuses writes is paged within 20 s, and once, even if nothing may repair it', async () => {
  let isFull = false;
  const { engine, within } = await hostWithAlarm(() => isFull);
  engine.setMode({ mode: 'observe', by: 'ada' });
  isFull = true;
  expect(await within(20_000)).toEqual([expect.stringMatching(/^member n2 is degraded: .* the store refuses writes/)]);
  expect(await within(600_000)).toEqual([]);
  isFull = false;
  expect(await within(60_000)).toEqual([expect.stringMatching(/^resolved: /)]);
});

it('a page about refused writes is not resolved while a restarted member has yet to show its alarm', async () => {
  let isShown = false;
  const { world, within } = await hostWithAlarm(() => isShown);
  isShown = true;
  expect(await within(60_000)).toEqual([expect.stringMatching(/the store refuses writes/)]);
  for (const gapMs of [250, 500, 750]) {
    isShown = false;
    world.kill('n2');
    const texts = await within(gapMs);
    isShown = true;
    texts.push(...(await within(120_000)));
    expect(texts.filter((text) => text.startsWith('resolved'))).toEqual([]);
  }
});

it('an incident does not count clients as served while the store refuses their writes', async () => {
  let isFull = false;
  const { world, engine, within } = await hostWithAlarm(() => isFull);
  engine.setMode({ mode: 'observe', by: 'ada' });
  isFull = true;
  world.kill('n1');
  await within(20_000);
  expect(engine.why('n1').incidents.map(({ times }) => times.mttm)).toEqual([undefined]);
  isFull = false;
  await within(5000);
  expect(engine.why('n1').incidents[0].times.mttm).toBeGreaterThanOrEqual(20_000);
});

it('the answer to why does not advise to ask why again', async () => {
  const { engine, within } = await pagedHost({
    hasHealth: true,
    skills: skills({ actions: [], whyUnchecked: (subject) => (subject === 'n2' ? 'not checked' : undefined) }),
  });
  await within(5000);
  expect(engine.why().now.join()).toContain('reknit why n2');
  expect(engine.why('n2').now.join()).toMatch(/n2 is degraded: not checked/);
  expect(engine.why('n2').now.join()).not.toContain('reknit why n2');
});

it('the backup is not announced as healthy when one problem gives way to another', async () => {
  const backup = { runsHere: true, hasRunner: true, atRiskMs: 1000, confirmedAgoMs: 0, problem: undefined };
  const { engine, within } = await pagedHost({ health: () => ({ backup: () => backup }) });
  const report = (kind?: string): void => {
    backup.problem = kind && { text: kind };
    engine.reportBackup(kind === undefined ? [] : [{ kind, text: kind }], () => false);
  };
  report('storage-away');
  expect(await within(10_000)).toEqual([expect.stringMatching(/^the backup is failing: storage-away\n.*\nto fix +mount/)]);
  report('undecryptable');
  expect(await within(10_000)).toEqual([expect.stringMatching(/^the backup is failing: undecryptable\n/)]);
  report();
  expect(await within(10_000)).toEqual(Array(2).fill(expect.stringMatching(/^resolved: the backup is healthy again\n/)));
});

it('a page that waits for the other hosts is delivered before its agent stops', async () => {
  const { world, agents, ill, pages } = await linkedFleet({ ladder: [['page']] });
  const { engine } = agents.get('a');
  ill.add('n1');
  await world.clock.until(() => engine.hostReport().alarms.some(({ stage }) => stage === 'proposed'));
  expect(pages).toEqual([]);
  let delivered: string[] | undefined;
  void engine.stopAll('up after a failed start').then(() => (delivered = pages.map(({ subject }) => subject)));
  await world.clock.until(() => delivered !== undefined);
  expect(delivered).toEqual(['n1']);
});

it('a channel that refuses a page is shown in the status until it takes it', async () => {
  const { agents, ill, mute, within } = await linkedFleet({ ladder: [['page']] });
  const shown = () => agents.get('a').engine.status().undeliveredPage;
  mute.add('a');
  ill.add('n1');
  await within(20_000);
  expect(shown()).toBe('pager did not accept a page: no route');
  mute.clear();
  await within(60_000);
  expect(shown()).toBeUndefined();
});
