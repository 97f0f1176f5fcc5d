// From what reknit.yaml declares to what is restarted and what is left alone. All times are virtual.
import { describe, expect, it } from 'vitest';
import { isAboutCondition } from '../../../../recovery/model/src/incident.js';
import { BAD, GOOD, NEVER, VirtualHost } from '../../agent/support/virtual-host.js';

const http = (more = ''): string => `{ http: "http://127.0.0.1:1/", ${more} }`;
const TCP = '{ tcp: "127.0.0.1:1" }';
const web = (...detect: readonly string[]): Promise<VirtualHost> =>
  new VirtualHost({ web: `detect: [${detect.join()}]` }).start();
/** An outage that lasts has an incident of its own, beside that of the instance. */
const repairs = ({ engine }: VirtualHost) => engine.incidents().filter((each) => !isAboutCondition(each));
const verdicts = (host: VirtualHost): readonly unknown[] => repairs(host).map(({ diagnosis }) => diagnosis?.verdict);
const second = ({ clock }: VirtualHost): number => Math.floor(clock.now() / 1000);

describe('a probe with the defaults', () => {
  it.each([800, 3000, 4900])('reports answers after %i ms as slow, once, and restarts nothing', async (afterMs) => {
    const host = await web(http('name: health'));
    host.reply = () => ({ ...GOOD, afterMs });
    await host.clock.advance(60_000);
    expect(host.engine.why().now).toContain(`web-1: running, slow: health answers in ${afterMs} ms`);
    host.reply = () => GOOD;
    await host.clock.advance(20_000);
    expect(host.told.filter((text) => text.includes('slow'))).toEqual([
      `web-1: is slow: health answers in ${afterMs} ms; no action is taken`,
      'web-1: is no longer slow',
    ]);
    expect(verdicts(host)).toEqual([]);
  });

  it.each([
    ['errors', BAD],
    ['time-outs', NEVER],
  ])('bears %s in five of every twenty seconds', async (_, reply) => {
    const host = await web(http());
    host.reply = () => (second(host) % 20 < 5 ? reply : GOOD);
    await host.clock.advance(100_000);
    expect(verdicts(host)).toEqual([]);
  });

  it.each([
    ['unhealthy', BAD, 9000],
    ['hang', NEVER, 21_000],
  ])('still finds what lasts: %s', async (verdict, reply, withinMs) => {
    const host = await web(http());
    host.reply = () => reply;
    expect(await host.untilRestart()).toBeLessThan(withinMs);
    expect(verdicts(host)).toEqual([verdict]);
  });
});

describe('a probe with declared settings', () => {
  it('takes a number of failures as answers in a row, and an answer after its timeout as a failure', async () => {
    const host = await web(http('timeout: 500ms, failures: 2'));
    host.reply = () => ({ ...GOOD, afterMs: 800 });
    expect(await host.untilRestart()).toBeLessThan(4000);
  });

  it('takes a share of failures though no two are in a row', async () => {
    const host = await web(http('failures: 40% over 20s'));
    host.reply = () => (second(host) % 4 === 0 ? BAD : GOOD);
    await host.clock.advance(60_000);
    expect(verdicts(host)).toEqual([]);
    host.reply = () => (second(host) % 2 === 0 ? BAD : GOOD);
    expect(await host.untilRestart()).toBeLessThan(20_000);
  });

  it.each(['50%', '0% over 1s', '101% over 1s', '50% over 1h', '50% over 10'])('refuses failures: %s', (failures) => {
    expect(() => web(http(`failures: ${failures}`))).toThrow('such as 50% over 30s');
  });
});

describe('behind a port that still accepts', () => {
  it.each([TCP, `${TCP}, ${http()}`, `${TCP}, { command: ping }`])(
    'a stopped process is replaced at once: %s',
    async (detect) => {
      const host = await web(detect);
      host.stopped.add(1);
      host.reply = () => NEVER;
      expect(await host.untilRestart()).toBeLessThan(2500);
      expect(verdicts(host)).toEqual(['hang']);
    },
  );

  it('a restart after which another probe still fails is not called resolved', async () => {
    const host = await web(TCP, '{ command: ping, every: 1s }');
    host.reply = () => BAD;
    await host.clock.advance(40_000);
    expect(repairs(host).map(({ phase }) => phase.kind)).toEqual(['escalated']);
  });

  it.each([BAD, NEVER])('another probe counts as soon as it fails (%#)', async (reply) => {
    const host = await web(TCP, '{ command: ping, every: 1s, timeout: 500ms, failures: 2 }');
    host.reply = () => reply;
    expect(await host.untilRestart()).toBeLessThan(4500);
  });
});

describe.each([http('name: db'), `${TCP}, { command: ping, name: db }`])('a program whose database is probed by %s', (probes) => {
  const stack = (): Promise<VirtualHost> =>
    new VirtualHost({ web: `detect: [${http('failures: 3')}], recover: { dependsOn: db }`, db: `detect: [${probes}]` }).start();

  it.each([BAD, NEVER])('is not restarted though it shows the failure of the database first (%#)', async (reply) => {
    const host = await stack();
    host.reply = ({ name }) => (host.started.lastIndexOf('db') > 0 ? GOOD : name === 'db' ? reply : BAD);
    await host.clock.advance(90_000);
    expect(host.started, host.told.join('\n')).toEqual(['db', 'web', 'db']);
    expect(host.engine.status().open).toEqual([]);
  });

  it('is not restarted when the database fails for a few seconds', async () => {
    const host = await stack();
    const until = second(host) + 6;
    host.reply = () => (second(host) < until ? BAD : GOOD);
    await host.clock.advance(30_000);
    expect(host.started).toEqual(['db', 'web']);
  });

  it('is restarted when the database answers well', async () => {
    const host = await stack();
    host.reply = ({ name }) => (name === 'db' ? GOOD : BAD);
    expect(await host.untilRestart()).toBeLessThan(14_000);
    expect(host.started).toEqual(['db', 'web', 'web']);
  });
});

describe('a metric with several series', () => {
  /** @param values of the series a and b, by the seconds since the start */
  async function watched(threshold: string, values: (seconds: number) => readonly number[]): Promise<VirtualHost> {
    const host = await web(`{ metric: '${threshold}', url: "http://127.0.0.1:1/" }`);
    const began = second(host);
    host.metrics = () =>
      values(second(host) - began)
        .map((value, at) => `x{of="${'ab'[at]}"} ${value}`)
        .join('\n');
    await host.clock.advance(10_000);
    return host;
  }

  it.each<[string, (seconds: number) => readonly number[]]>([
    ['x == 0', () => [1, 0]],
    ['x != 1 for 3s', () => [1, 0]],
    ['rate(x) > 5', (seconds) => [1e6, 10 * seconds]],
    ['rate(x) < 1', (seconds) => [10 * seconds, 1e6]],
  ])('breaks %s by one of them, which is named', async (threshold, values) => {
    const host = await watched(threshold, values);
    expect(host.told.find((text) => text.includes('diagnosed unhealthy'))).toContain('for {of="b"}');
  });

  it.each<[string, string, (seconds: number) => readonly number[]]>([
    ['x > 5 for 3s', 'they exceed it in turns', (seconds) => (seconds % 2 === 0 ? [9, 0] : [0, 9])],
    ['rate(x) > 5', 'a large one comes and goes', (seconds) => (seconds % 2 === 0 ? [100] : [100, 1e6])],
    ['x{of="a"} == 0', 'another one is 0', () => [1, 0]],
  ])('does not break %s when %s', async (threshold, _, values) => {
    expect(verdicts(await watched(threshold, values))).toEqual([]);
  });
});

describe('tls of a probe', () => {
  const https = (tls: string): string => `{ http: "https://127.0.0.1:1/", name: health, tls: { ${tls} } }`;

  it('reaches the probe, whose refusal stands in why and in the incident of the start', async () => {
    const host = new VirtualHost({ web: `start: { within: 30s }, detect: [${https('ca: own.pem, serverName: shop')}]` });
    host.reply = (probe) => ({ ...BAD, detail: probe.kind === 'http' ? `${probe.tls?.ca} lacks ${probe.tls?.serverName}` : '' });
    await host.start();
    expect(host.engine.why('web-1').now.join()).toContain('starting: health: /own.pem lacks shop');
    await host.untilRestart();
    expect(host.told.find((text) => text.includes('escalated'))).toContain('health: /own.pem lacks shop');
  });

  it('is refused where it would have no effect', () => {
    expect(() => web(http('tls: { insecure: true }'))).toThrow('write https://');
    expect(() => web(https('insecure: true, ca: own.pem'))).toThrow('remove one of them');
  });
});

describe.each([
  ['', /^unknown: whatever web-1 has not written to disk$/],
  ['state: volatile', /^all data of web-1/],
])('what the plan for a component { %s } may lose', (state, loss) => {
  it.each(['fault', 'request'])('is what is known, after a %s', async (occasion) => {
    const host = await new VirtualHost({ web: `detect: [${http()}], ${state}` }).start();
    if (occasion === 'fault') host.reply = () => BAD;
    else void host.engine.restart('web-1', { by: 'ada', force: false });
    await host.untilRestart();
    expect(host.engine.incidents()[0]?.plan?.expectedLoss).toMatch(loss);
  });
});
