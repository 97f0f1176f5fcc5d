// `reknit apply`, `scale` and `down` on real processes. Each test has a directory of its own, and they run side by side.
import { rmSync } from 'node:fs';
import { setTimeout as sleep } from 'node:timers/promises';
import { describe } from 'vitest';
import { testHalfAppliedRollout } from '../../scenarios/half-applied-rollout.js';
import { request, story, TOKEN, test } from '../../support/apply-site.js';
import { requireShape } from '../../support/json-shapes.js';
import { expectFailure } from '../../support/reknit-command.js';
import { LAST_RELEASE } from '../../support/releases.js';

const APPLY = ['apply', '-f', 'reknit.yaml'];
const CLIENTS = 4;

/**
 * Clients as a load balancer makes them: a refused connection goes to the other instance. A request is lost if both refuse, and cut if its
 * connection was accepted and then closed without an answer.
 */
function startLoad(port: number): () => Promise<{ answered: number; lost: number; cut: number; versions: Set<string> }> {
  const counts = { answered: 0, lost: 0, cut: 0, versions: new Set<string>() };
  let isRunning = true;
  const isRefused = (error: NodeJS.ErrnoException): boolean => error.code === 'ECONNREFUSED';
  const client = async (turn: number): Promise<void> => {
    for (; isRunning; turn++) {
      const first = turn % 2;
      try {
        const served = await request(port + first).catch((error) =>
          isRefused(error) ? request(port + 1 - first) : Promise.reject(error),
        );
        counts.versions.add(served.version);
        counts.answered++;
      } catch (error) {
        counts[isRefused(error as Error) ? 'lost' : 'cut']++;
      }
      // The pace of the load, so that it leaves the processors to the others.
      await sleep(20);
    }
  };
  const clients = Array.from({ length: CLIENTS }, (_, at) => client(at));
  return async () => {
    isRunning = false;
    await Promise.all(clients);
    return counts;
  };
}

describe.concurrent('a declaration', () => {
  test('is changed ten times under load, once to a broken version, and only requests in flight are lost', async ({
    site,
    expect,
  }) => {
    site.declare({ web: site.web('v0') });
    await site.begin();
    const endLoad = startLoad(site.port);
    const versions = ['v1', 'v2', 'v3', 'v4', 'broken', 'v5', 'v6', 'v7', 'v8', 'v9'];
    try {
      for (const version of versions) {
        const [, second] = await site.served();
        const { code, outcome, steps } = await site.apply({ web: site.web(version) });
        if (version !== 'broken') {
          expect([code, ...story(steps)]).toEqual([0, 'restart web-1 done', 'restart web-2 done']);
          expect(await site.versions()).toEqual([version, version]);
          continue;
        }
        expect([code, outcome, ...story(steps)]).toEqual([1, 'restored', 'restart web-1 failed', 'back: restart web-1 done']);
        expect(steps[0]).toMatchObject({
          detail: 'it exited with code 7',
          lastWords: [expect.stringMatching(/^cannot log in with /)],
        });
        expect(JSON.stringify(steps)).not.toContain(TOKEN);
        expect(await site.served()).toEqual([expect.objectContaining({ version: 'v4' }), second]);
      }
    } finally {
      const { answered, lost, cut, versions: seen } = await endLoad();
      console.info(`${answered} requests answered, ${lost} lost, ${cut} cut in flight`);
      expect.soft(lost).toBe(0);
      // Each of the 19 stops finds at most one request of each client in flight.
      expect.soft(cut).toBeLessThanOrEqual(19 * CLIENTS);
      expect.soft(seen.size).toBe(10);
    }
    expect(site.config()).toMatchObject({ revision: 12, previous: { revision: 11 } });
    expect(await site.command('status')).toMatchObject({ code: 0 });
  });

  test('is applied to its end though the agent is killed, and then the agent and up', async ({ site, expect }) => {
    const other = site.web('other', { instances: 1, ports: site.port + 3 });
    site.declare({ web: site.web('v1', { instances: 3 }), other });
    const up = await site.begin();
    const [, , third, removed] = await site.served(4);
    for (const held of ['web-1', 'web-2']) site.write(`hold-v2-${held}`);
    site.declare({ web: site.web('v2', { instances: 3 }) });
    const apply = site.start(...APPLY);
    await expect.poll(() => site.versions(3)).toEqual(['v2', 'v1', 'v1']);
    const [first] = await site.served(1);

    expectFailure(await site.command('scale', 'web', '2'), 1, /nothing was changed; revision 2 by .* is still under way/);
    process.kill(site.agent(), 'SIGKILL');
    await apply.said(/the agent has exited/);
    await up.said(/the agent is back/);
    rmSync(site.path('hold-v2-web-1'));
    await apply.said(/web-1 +restarted and verified/);
    await expect.poll(() => site.versions(3)).toEqual(['v2', 'v2', 'v1']);

    await apply.kill();
    await up.kill();
    process.kill(site.agent(), 'SIGKILL');
    rmSync(site.path('hold-v2-web-2'));
    expect((await site.served(4)).slice(2)).toEqual([third, removed]);
    site.start('agent', '--config', site.path('.reknit/agent/config.json'));
    await expect.poll(() => site.config().rollout?.phase).toBe('applied');
    expect(await site.versions(4)).toEqual(['v2', 'v2', 'v2', undefined]);
    expect(await site.served(1)).toEqual([first]);
  });

  test('is scaled, healed and stopped after up was killed', async ({ site, expect }) => {
    site.declare({ web: site.web('v1', { ports: [0, 1, 3, 2].map((at) => site.port + at) }) });
    await (await site.begin()).kill();
    const before = await site.served();
    expectFailure(
      await site.command('scale', 'web', '5'),
      2,
      /web has 4 ports .* too few for 5 instances; write {2}instances: 5/,
    );
    expect(story((await site.change('scale', 'web', '4')).steps)).toEqual(['start web-3 done', 'start web-4 done']);
    const four = await site.served(4);
    expect(four).toEqual([...before, expect.anything(), expect.anything()]);
    process.kill(four[3]!.pid, 'SIGKILL');
    await expect.poll(async () => [undefined, four[3]!.pid].includes((await site.served(4))[3]?.pid)).toBe(false);

    expect(await site.change('scale', 'web', '1')).toMatchObject({ code: 0, changes: [{ instances: { from: 4, to: 1 } }] });
    expect(await site.served(4)).toEqual([before[0], undefined, undefined, undefined]);
    const status = JSON.parse((await site.command('status', '--json')).output);
    requireShape('status', status);
    expect(status).toMatchObject({ health: 'healthy', revision: 3, instances: [{ name: 'web-1' }] });
    expect(await (await fetch(status.agent.metricsUrl)).text()).not.toMatch(/reknit_component_state\{subject="web-4"/);

    process.kill(site.agent(), 'SIGKILL');
    const down = JSON.parse((await site.command('down', '--json')).output);
    requireShape('down', down);
    expect(down).toMatchObject({ wasRunning: true });
    await expect.poll(() => site.processes()).toEqual([]);
    expect(await site.command('down')).toMatchObject({ code: 0, output: expect.stringMatching(/Nothing runs/) });
    expectFailure(await site.command(...APPLY), 3, /no agent runs.*reknit up/);
  });

  test('is restored as a whole when a later instance fails, or new probes do', async ({ site, expect }) => {
    const other = site.web('other', { instances: 1, ports: site.port + 2 });
    site.declare({ web: site.web('v1'), other });
    const up = await site.begin();
    const [, , kept] = await site.served(3);
    site.write('break-v2-web-2');
    site.declare({ added: site.web('added', { instances: 1, ports: site.port + 3 }), web: site.web('v2') });
    const { code, output } = await site.command(...APPLY);
    expect(code).toBe(1);
    expect(output).toMatch(/web-2 +failed: it exited with code 7.*cannot log in.*is restored/s);
    expect(output).not.toContain(TOKEN);
    expect(await site.versions(4)).toEqual(['v1', 'v1', 'other', undefined]);
    const before = await site.served(3);
    expect(before[2]).toEqual(kept);

    const detect = [{ http: `http://127.0.0.1:\${port}/missing` }];
    const { outcome, steps } = await site.apply({ web: site.web('v1', { detect }), other });
    expect([outcome, story(steps)[0]]).toEqual(['restored', 'probe web-1 failed']);
    expect(await site.served(3)).toEqual(before);

    expect(await site.command('down')).toMatchObject({ code: 0 });
    expect(await up.ended()).toMatchObject({ code: 0, output: expect.stringMatching(/stopped by another command/) });
    expect(await site.versions(3)).toEqual([undefined, undefined, undefined]);
  });

  test('is left as it is by a dry run, bad input, a pause and the kill switch', async ({ site, expect }) => {
    site.declare({ web: site.web('v1') });
    await site.begin();
    const [before, config] = [await site.served(), site.config()];
    const refusal = async (components: object, more: object = {}): Promise<string> => {
      site.declare(components, more);
      const { code, errors } = await site.command(...APPLY);
      return `${code} ${errors}`;
    };
    expect(await refusal({ web: site.web('v2', { instances: 'many' }) })).toMatch(/^2 .*instances.*nothing was changed/);
    expect(await refusal({ web: site.web('v2') }, { cluster: { clientPort: site.port } })).toMatch(/^2 .*both have port/);
    expect(await refusal({ web: site.web('v2', { command: 'no-such-program' }) })).toMatch(/^1 .*no program "no-such-program"/);
    expect(await refusal({ web: site.web('v2', { ports: site.port + 1 }) })).toMatch(/^1 .*would pass from web-2 to web-1/);
    site.write('.reknit/agent/kill-switch');
    expect(await refusal({ web: site.web('v2') })).toMatch(/^1 .*kill switch is present; remove it/);
    rmSync(site.path('.reknit/agent/kill-switch'));
    await site.command('pause', 'web-2', '--for', '10m');
    expect(await refusal({ web: site.web('v2') })).toMatch(/^1 .*reknit resume web-2/);
    const dry = await site.command(...APPLY, '--dry-run');
    expect(dry).toMatchObject({ code: 0, output: expect.stringMatching(/web +restarted +web-1, web-2: env.VERSION\n/) });
    expect([await site.served(), site.config()]).toEqual([before, config]);
  });

  test('takes up pages, a changed config file, and a new name on the same ports', async ({ site, expect }) => {
    const web = site.web('v1', { config: 'settings', recover: { budget: '1 per 1h' } });
    site.write('settings', 'one');
    site.declare({ web });
    await site.begin();
    site.write('settings', 'broken');
    const pages = [{ command: ['/bin/sh', '-c', `cat > ${site.path('paged')}`] }];
    const [, second] = await site.served();
    expect(await site.apply({ web }, { pages })).toMatchObject({ code: 1, outcome: 'failed' });
    expect(await site.served()).toEqual([undefined, second]);

    site.write('settings', 'two');
    expect(await site.apply({ web }, { pages })).toMatchObject({
      code: 0,
      changes: [{ kind: 'restarted' }, { causes: ['pages'] }],
    });
    expect((await site.served()).map((each) => each?.settings)).toEqual(['two', 'two']);

    site.declare({ www: web }, { pages });
    const { steps } = await site.change(...APPLY, '--confirm', 'web');
    expect(story(steps)).toEqual(['make-room web-2 done', 'make-room web-1 done', 'start www-1 done', 'start www-2 done']);
    site.write('break-v1-www-1');
    process.kill((await site.served())[0]!.pid, 'SIGKILL');
    await expect.poll(() => site.read('paged')).toMatch(/"subject":"www-1"/);
  });

  test('is reloaded where only a file has changed, guarded by its check, and runs a changed job again', async ({
    site,
    expect,
  }) => {
    const web = site.web('v1', { config: 'settings', reload: 'SIGHUP', check: ['grep', '-qv', 'broken', 'settings'] });
    const job = (word: string): object => ({
      driver: 'process',
      oneShot: true,
      command: ['/bin/sh', '-c', `echo ${word} >> ran`],
    });
    site.write('settings', 'one');
    site.declare({ job: job('first'), web });
    await site.begin();
    const before = await site.served();
    site.write('settings', 'two');
    const { steps } = await site.apply({ job: job('second'), web });
    expect(story(steps)).toEqual(['restart job-1 done', 'reload web-1 done', 'reload web-2 done']);
    expect(site.read('ran')).toBe('first\nsecond\n');
    const reloaded = before.map((each) => ({ ...each, settings: 'two' }));
    expect(await site.served()).toEqual(reloaded);

    site.write('settings', 'broken');
    expect(await site.change(...APPLY)).toMatchObject({ code: 1, steps: [{ detail: expect.stringMatching(/check/) }, {}] });
    expect(await site.served()).toEqual(reloaded);
    site.write('settings', 'three');
    expect(await site.command('reload', 'web-1')).toMatchObject({ code: 0 });
    expect(await site.change(...APPLY, '--dry-run')).toMatchObject({ changes: [{ kind: 'reloaded', subjects: ['web-2'] }] });
    expect(await site.command('status')).toMatchObject({ code: 0, output: expect.stringMatching(/job-1 +– +finished/) });
  });

  test('starts nothing new before its changed job has finished, also under the next agent', async ({ site, expect }) => {
    const declare = (version: string, instances: number): void => {
      const script = `echo ${version} >> begun; while test -e hold; do sleep 0.1; done`;
      const migrate = { driver: 'process', oneShot: true, command: ['/bin/sh', '-c', script] };
      site.declare({ migrate, web: site.web(version, { instances, recover: { dependsOn: ['migrate'] } }) });
    };
    const instances = async (): Promise<readonly string[]> => {
      const status = JSON.parse((await site.command('status', '--json')).output);
      return status.instances.map(({ name }: { name: string }) => name);
    };
    declare('v1', 1);
    const up = await site.begin();
    site.write('hold');
    declare('v2', 2);
    const apply = site.start(...APPLY);
    await expect.poll(() => site.read('begun')).toBe('v1\nv2\n');
    expect(await instances()).toEqual(['migrate-1', 'web-1']);
    process.kill(site.agent(), 'SIGKILL');
    await up.said(/the agent is back/);
    expect(await instances()).toEqual(['migrate-1', 'web-1']);
    expect(await site.versions()).toEqual(['v1', undefined]);
    rmSync(site.path('hold'));
    expect(await apply.ended()).toMatchObject({ code: 0 });
    expect(await site.versions()).toEqual(['v2', 'v2']);
  });

  test('whose job fails keeps the old version up, and the job runs again only when asked', async ({ site, expect }) => {
    const migrate = { driver: 'process', oneShot: true, command: 'sh migrate.sh', config: 'migrate.sh' };
    const components = (version: string) => ({
      migrate,
      web: site.web(version, { instances: 1, recover: { dependsOn: ['migrate'] } }),
    });
    site.write('migrate.sh', 'echo first >> ran');
    site.declare(components('v1'));
    await site.begin();
    site.write('migrate.sh', 'echo second >> ran; test -e repaired');
    expect(await site.apply(components('v2'))).toMatchObject({ code: 1, outcome: 'restored' });
    const [old] = await site.served(1);
    process.kill(old!.pid, 'SIGKILL');
    await expect.poll(async () => [undefined, old!.pid].includes((await site.served(1))[0]?.pid)).toBe(false);
    expect([await site.versions(1), site.read('ran')]).toEqual([['v1'], 'first\nsecond\n']);

    site.write('repaired');
    expect(story((await site.apply(components('v2'))).steps)).toEqual(['start migrate-1 done', 'restart web-1 done']);
    expect(site.read('ran')).toBe('first\nsecond\nsecond\n');
  });

  test('that does not get healthy says what it waits for, and is cancelled, replaced or given up', async ({ site, expect }) => {
    site.declare({ web: site.web('v1') });
    await site.begin();
    expectFailure(await site.command('apply', '--cancel'), 1, /no change is under way/);
    site.write('hold-v2-web-1');
    site.declare({ web: site.web('v2') });
    const cancelled = site.start(...APPLY);
    await cancelled.said(/waiting for its probes to pass: .*503.*\(at most [23]\d s more\)/);
    await cancelled.said(/to cancel: +reknit apply --cancel\n/);
    expect(await site.change('apply', '--cancel')).toMatchObject({ code: 0, outcome: 'restored' });
    expect(await cancelled.ended()).toMatchObject({ code: 1, output: expect.stringMatching(/was cancelled by .* is restored/) });
    expect(await site.versions()).toEqual(['v1', 'v1']);

    const replaced = site.start(...APPLY);
    await expect.poll(() => site.versions()).toEqual(['v2', 'v1']);
    site.write('hold-v3-web-1');
    const { code, steps } = await site.apply({ web: site.web('v3', { rollout: { failAfter: '2s' } }) });
    expect([code, steps[0]?.detail]).toEqual([1, expect.stringMatching(/failed for 2 s \(rollout.failAfter\)/)]);
    expectFailure(await replaced.ended(), 1, /was replaced/);
    expect(await site.versions()).toEqual(['v1', 'v1']);
  });

  test('is drained for a rolling restart, which is listed as a change and spares what cannot start', async ({ site, expect }) => {
    const note = (word: string): readonly string[] => ['sh', '-c', `echo ${word} $PORT >> proxy`];
    const probe = { command: ['sh', '-c', 'echo >> probed'] };
    site.write('web-1.env');
    site.write('web-2.env');
    const web = site.web('v1', { envFile: `\${subject}.env` });
    site.declare({ web });
    await site.begin();
    const before = await site.served();
    const rollout = { drain: note('out'), undrain: note('in'), probe };
    expect(await site.apply({ web: { ...web, rollout } })).toMatchObject({ changes: [{ kind: 'refreshed' }], steps: [] });

    rmSync(site.path('web-2.env'));
    expectFailure(await site.command('restart', 'web-2'), 1, /left running.*web-2.env/);
    const { code, steps } = await site.change('restart', 'web');
    expect([code, ...story(steps)]).toEqual([1, 'restart web-1 done', 'restart web-2 failed']);
    const [first, second] = await site.served();
    expect([first!.pid === before[0]!.pid, second]).toEqual([false, before[1]]);
    expect(site.read('proxy')).toBe(`out ${site.port}\nin ${site.port}\n`);
    expect(site.read('probed')).not.toBe('');
    expect((await site.command('incidents')).output).toMatch(/No incidents.*planned change.*web-1 +restart by /s);
    expect((await site.command('why', 'web-1', '--verbose')).output).toMatch(/change web-1-\S+: restart by \S+, resolved/);
  });

  test('is changed behind nginx with default settings, and no request fails', async ({ site, expect }) => {
    const front = site.port + 2;
    const temporary = ['client_body', 'proxy', 'fastcgi', 'uwsgi', 'scgi'].map((kind) => `${kind}_temp_path ${kind};`);
    site.write(
      'nginx.conf',
      `daemon off; pid nginx.pid; events {}
      http {
        access_log off; ${temporary.join(' ')}
        upstream web { server 127.0.0.1:${site.port}; server 127.0.0.1:${site.port + 1}; }
        server { listen 127.0.0.1:${front}; location / { proxy_pass http://web; } }
      }`,
    );
    const nginx = { driver: 'process', command: ['/usr/sbin/nginx', '-e', 'stderr', '-p', site.path('.'), '-c', 'nginx.conf'] };
    const version = (): Promise<string> =>
      fetch(`http://127.0.0.1:${front}`).then(async (response) => {
        const body = await response.text();
        return response.ok ? JSON.parse(body).version : `status ${response.status}`;
      });
    site.declare({ web: site.web('v1', { verify: undefined }), nginx });
    await site.begin();
    await expect.poll(version).toBe('v1');
    let isApplying = true;
    const applied = site.apply({ web: site.web('v2', { verify: undefined }), nginx }).finally(() => {
      isApplying = false;
    });
    const seen = new Set<string>();
    // The pause is the pace of the load.
    for (; isApplying; await sleep(10)) seen.add(await version());
    expect(story((await applied).steps)).toEqual(['restart web-1 done', 'restart web-2 done']);
    expect([...seen]).toEqual(['v1', 'v2']);
  });

  test('that up is given while an older one still runs is rolled out', async ({ site, expect }) => {
    site.declare({ web: site.web('v1') });
    await (await site.begin()).kill();
    process.kill(site.agent(), 'SIGKILL');
    site.declare({ web: site.web('v2') });
    await site.begin();
    await expect.poll(() => site.config().rollout?.phase).toBe('applied');
    expect(await site.versions()).toEqual(['v2', 'v2']);
  });

  testHalfAppliedRollout(LAST_RELEASE);
});
