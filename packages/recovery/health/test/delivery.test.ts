// The last rung: a human is told, at least once, and by every way that there is.

import { type PageChannel, RefusalError } from '@reknit/health';
import { type HumanPage, Journal } from '@reknit/model';
import { createWorld } from '@reknit/runtime/simulated';
import { describe, expect, it } from 'vitest';
import { components, failing } from '../../engine/test/support/components.js';
import { fleet, hostsOf } from '../../engine/test/support/fleet.js';
import { ManualClock } from '../../engine/test/support/manual-clock.js';
import { MemoryDisk } from '../../engine/test/support/memory-disk.js';
import { PageDelivery } from '../src/pages/delivery.js';

interface Post extends PageChannel {
  readonly got: HumanPage[];
  broken: boolean;
}

const post = (name: string): Post => {
  const channel: Post = {
    name,
    got: [],
    broken: false,
    send: (page) => {
      if (channel.broken) return Promise.reject(new Error('503'));
      channel.got.push(page);
      return Promise.resolve();
    },
  };
  return channel;
};

const withoutAge = (page: HumanPage): HumanPage => ({
  ...page,
  text: page.text.replace(/(?: \(|; this page was written )\d+ \w+ ago\)?/, ''),
});

async function escalated(channels: readonly Post[]) {
  const all = await components({ actions: [] }, () => false, { pages: channels });
  all.ill.add('n2');
  await all.world.clock.until(() => all.agent.engine.incidents().some(({ phase }) => phase.kind === 'escalated'));
  await all.world.clock.advance(10);
  return all;
}

describe('a page', () => {
  it('says which incident of whom it is about and what is the matter, on every channel', async () => {
    const [a, b] = [post('a'), post('b')];
    const { agent } = await escalated([a, b]);
    const { id } = agent.engine.incidents()[0]!;
    expect(a.got).toEqual([
      {
        key: expect.stringContaining(id),
        code: 'incident.needs-operator',
        alertCode: 'incident.needs-operator',
        at: expect.any(Number),
        incident: id,
        subject: 'n2',
        verdict: 'unhealthy',
        text: expect.any(String),
        host: expect.any(String),
        next: 'reknit why n2',
        severity: 'critical',
        components: ['web'],
      },
    ]);
    expect(b.got).toEqual(a.got);
  });

  it('is tried again until it is taken, with the same key, and nobody else is told twice', async () => {
    const [a, b] = [post('a'), post('b')];
    b.broken = true;
    const { world } = await escalated([a, b]);
    await world.clock.advance(30_000);
    expect([a.got.length, b.got.length]).toEqual([1, 0]);
    b.broken = false;
    await world.clock.advance(60_000);
    expect([a.got.length, b.got.length]).toEqual([1, 1]);
    expect(b.got[0]?.key).toBe(a.got[0]?.key);
  });

  it('says how old it is if it has waited for its channel', async () => {
    const [a, b] = [post('a'), post('b')];
    b.broken = true;
    const { world } = await escalated([a, b]);
    await world.clock.advance(30_000);
    b.broken = false;
    await world.clock.advance(60_000);
    expect(a.got[0]?.text).toMatch(/\nsince {4}\S+ UTC \(\d+ s ago\)/);
    expect(b.got[0]?.text).toMatch(/\nsince {4}\S+ UTC; this page was written 3\d s ago/);
  });

  it('of an outage follows the return of its channel within 20 s, and is tried rarely once the outage is over', async () => {
    const clock = new ManualClock();
    const runtime = { ...createWorld({ seed: 'pager' }).machine('a').boot(), clock, disk: new MemoryDisk() };
    let tries = 0;
    const channel = { name: 'a', send: () => Promise.reject(new Error(`try ${++tries} has failed`)) };
    const delivery = new PageDelivery({ runtime, journal: Journal.open(runtime, '/agent'), channels: [channel], onTold() {} });
    const triesWithin = async (ms: number): Promise<number> => {
      const before = tries;
      await clock.advance(ms);
      return tries - before;
    };
    const page = { key: 'n2-x/1', at: 1, incident: 'n2-x', subject: 'n2', text: 'it is down', outage: true } as const;
    delivery.send(page);
    await triesWithin(3_600_000);
    expect(await triesWithin(20_000)).toBe(1);
    delivery.send({ ...page, key: 'n2-x/resolved', resolved: true });
    await triesWithin(1000);
    expect(await triesWithin(3_600_000)).toBe(12);
  });

  it('waits as long as a service asks, and other channels do not', async () => {
    const waitMs = 90_000;
    const [a, b] = [post('a'), post('b')];
    let calls = 0;
    const send: Post['send'] = (page) => (++calls === 1 ? Promise.reject(new RefusalError('429', waitMs)) : a.send(page));
    const { world, agent } = await escalated([{ ...a, send }, b]);
    agent.engine.notify({ subject: 'certificate', key: '1', text: 'it expires', next: 'reknit certs renew' });
    await world.clock.advance(waitMs - 1000);
    expect([calls, b.got.length]).toEqual([1, 2]);
    await world.clock.advance(2000);
    expect(a.got.map(withoutAge)).toEqual(b.got.map(withoutAge));
  });

  it('is repeated to a service that forgets it, by the next agent too, until the incident is over', async () => {
    const [a, b] = [{ ...post('a'), needsRepeats: true, resolved: true }, post('b')];
    const { world, agent, ill } = await escalated([a, b]);
    await world.clock.advance(130_000);
    expect(a.got.map(withoutAge)).toEqual([...b.got, ...b.got, ...b.got].map(withoutAge));
    agent.restart();
    await world.clock.advance(70_000);
    expect(a.got.length - b.got.length).toBe(3);
    ill.delete('n2');
    await world.clock.advance(300_000);
    expect(a.got.findIndex(({ resolved }) => resolved)).toBe(a.got.length - 1);
  });

  it('that the agent could not deliver is delivered by the next one', async () => {
    const a = post('a');
    a.broken = true;
    const { world, agent } = await escalated([a]);
    agent.kill();
    a.broken = false;
    world.startAgent();
    await world.clock.advance(1000);
    expect(a.got.map(({ subject }) => subject)).toEqual(['n2']);
  });

  it('is not sent again by later agents while its incident waits for a person', async () => {
    const a = post('a');
    let { world, agent } = await escalated([a]);
    for (const _restart of [1, 2]) {
      agent = agent.restart();
      await world.clock.advance(5000);
    }
    expect(a.got).toHaveLength(1);
  });

  it('is not sent any more once somebody has acknowledged the incident', async () => {
    const a = post('a');
    a.broken = true;
    const { world, agent } = await escalated([a]);
    const { id } = agent.engine.incidents()[0]!;
    expect(agent.engine.acknowledge(id, 'Ada').acknowledged).toMatchObject({ by: 'Ada' });
    a.broken = false;
    await world.clock.advance(600_000);
    expect(a.got).toEqual([]);
    expect(agent.engine.incident(id)?.phase.kind).toBe('escalated');
  });
});

describe('the end of a paged incident', () => {
  const listener = (): Post => Object.assign(post('a'), { resolved: true });
  const heard = ({ got }: Post): readonly string[] => got.map(({ resolved }) => (resolved ? 'resolved' : 'alarm'));

  it.each(['by itself', 'by a restart', 'under the next agent'])(
    'is told once, to the channels that ask for it: %s',
    async (how) => {
      const [plain, asking] = [post('a'), listener()];
      const { world, agent, ill } = await escalated([plain, asking]);
      if (how === 'under the next agent') agent.restart();
      await world.clock.advance(3000);
      expect(heard(asking)).not.toContain('resolved');
      ill.clear();
      if (how === 'by a restart') void agent.engine.restart('n2', { by: 'ada', force: false });
      await world.clock.advance(20_000);
      const { incident } = asking.got[0]!;
      expect(asking.got.filter(({ resolved }) => resolved)).toMatchObject([{ incident, key: `${incident}/resolved` }]);
      expect(plain.got).toEqual(asking.got.slice(0, -1));
    },
  );

  it('is told by the host that paged, when the instance is mended on another one', async () => {
    const asking = listener();
    let isIll = (): boolean => false;
    const { world, agents } = await fleet(
      { ladder: [['page']] },
      { actions: [], pages: [asking], signals: (subject) => (subject === 'n3' && isIll() ? [failing(world.clock.wall())] : []) },
    );
    isIll = () => hostsOf(world, 'n3').includes('c');
    await world.clock.until(() => asking.got.length > 0, 10_000);
    await agents.get('c')!.engine.mend('n3', { action: 'replace', by: 'ada', force: false });
    await world.clock.advance(6000);
    expect(asking.got).toMatchObject([{ host: 'c' }, { host: 'c', incident: asking.got[0]!.incident, resolved: true }]);
  });

  it('does not overtake an alarm that was not taken yet', async () => {
    const asking = listener();
    let takesAlarms = false;
    const send: Post['send'] = (page) => (page.resolved || takesAlarms ? asking.send(page) : Promise.reject(new Error('503')));
    const { world, ill } = await escalated([{ ...asking, send }]);
    ill.clear();
    await world.clock.advance(10_000);
    takesAlarms = true;
    await world.clock.advance(60_000);
    expect(heard(asking)).toEqual(['alarm', 'resolved']);
  });
});

it('a page that is taken after the end of its agent is noted nowhere', async () => {
  const runtime = { ...createWorld({ seed: 'pager' }).machine('a').boot(), disk: new MemoryDisk() };
  const [channel, told] = [post('a'), [] as string[]];
  const delivery = new PageDelivery({
    runtime,
    journal: Journal.open(runtime, '/agent'),
    channels: [channel],
    onTold: (_, text) => told.push(text),
  });
  delivery.send({ key: 'n2-x/1', at: 1, incident: 'n2-x', subject: 'n2', text: 'it is down' });
  delivery.end();
  await delivery.whenTried(1000);
  expect([channel.got.length, told]).toEqual([1, []]);
});
