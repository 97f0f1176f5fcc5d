// The commands of daily operation on real processes. Each test has a directory of its own, and they run side by side.
import { existsSync, mkdirSync, rmSync } from 'node:fs';
import { describe } from 'vitest';
import { type ApplySite, TOKEN, test } from '../support/apply-site.js';
import { requireShape } from '../support/json-shapes.js';
import { COMMAND_PACE, expectFailure, LAUNCHER } from '../support/reknit-command.js';

async function answer(site: ApplySite, schema: Parameters<typeof requireShape>[0], ...words: readonly string[]) {
  const { code, output, errors } = await site.command(...words, '--json');
  if (output === '') throw new Error(`${words.join(' ')} ended with ${code}: ${errors}`);
  requireShape(schema, JSON.parse(output));
  return { ...JSON.parse(output), code };
}

const outcomes = ({ instances }: { readonly instances: readonly { readonly outcome: string }[] }): readonly string[] =>
  instances.map(({ outcome }) => outcome);

describe.concurrent('an operator', () => {
  test('reads and follows logs, also of new instances and without an agent', async ({ site, expect }) => {
    const talk = { driver: 'process', command: ['sh', '-c', `echo hello from \${subject}; exec sleep 1000`], instances: 2 };
    site.declare({ talk, other: { ...talk, instances: 1, log: 'other.txt' } });
    await site.begin();
    const following = site.start('logs', '-f', 'talk');
    await following.said(/talk-2 \| hello from talk-2/);
    await site.change('scale', 'talk', '3');
    await following.said(/talk-3 \| hello from talk-3/);
    expect(following.output).not.toContain('other');
    await site.command('down', '-f', 'reknit.yaml');

    expect((await site.command('logs', '-n', '1')).output).toMatch(/^other-1 \| hello from other-1$/m);
    expect(await answer(site, 'logs', 'logs', 'talk-1')).toMatchObject({ subject: 'talk-1', text: 'hello from talk-1' });
    expect((await site.command('logs', '--since', '1h', 'talk-1')).errors).toMatch(/talk-1 has lines without a time/);
    expect((await site.command('logs', '--since', '1h', 'agent')).output).toMatch(/^agent \| .*talk-3/m);
    expectFailure(await site.command('logs', 'tlak'), 2, /there are talk-1/);
  });

  test('stops and starts a component, which stays down under the next agent and pages nobody', async ({ site, expect }) => {
    site.declare({ web: site.web('v1') }, { pages: [{ command: ['touch', site.path('paged')] }] });
    const up = await site.begin();
    expect(outcomes(await answer(site, 'instances', 'stop', 'web-2'))).toEqual(['stopped']);
    expect(await site.versions()).toEqual(['v1', undefined]);
    expect((await site.command('status')).output).toMatch(/next: +reknit start web-2\n/);
    expect(outcomes(await answer(site, 'instances', 'stop', 'web'))).toEqual(['stopped', 'unchanged']);
    process.kill(site.agent(), 'SIGKILL');
    await up.said(/the agent is back/);
    const stopped = await site.command('status');
    expect(stopped).toMatchObject({
      code: 1,
      output: expect.stringMatching(/next: +reknit start web\n.*web-1 +stopped on purpose/s),
    });
    expect(stopped.output).not.toContain('reknit restart');
    expect(await site.versions()).toEqual([undefined, undefined]);

    expect(outcomes(await answer(site, 'instances', 'start', 'web-1'))).toEqual(['started']);
    const [first] = await site.served();
    expect(outcomes(await answer(site, 'instances', 'start', 'web'))).toEqual(['unchanged', 'started']);
    expect(await site.served()).toEqual([first, expect.objectContaining({ version: 'v1' })]);
    expect((await site.command('incidents')).output).toMatch(/No incidents/);
    expect(existsSync(site.path('paged'))).toBe(false);
  });

  test('scales to 0 and back, also under the next agent', async ({ site, expect }) => {
    site.declare({ web: site.web('v1') });
    const up = await site.begin();
    expect(await site.change('scale', 'web', '0')).toMatchObject({ code: 0, changes: [{ instances: { from: 2, to: 0 } }] });
    expect(await site.versions()).toEqual([undefined, undefined]);
    process.kill(site.agent(), 'SIGKILL');
    await up.said(/the agent is back/);
    expect(await site.command('status')).toMatchObject({ code: 0 });
    for (const command of ['start', 'restart', 'reload'])
      expectFailure(await site.command(command, 'web'), 1, /reknit scale web 1/);
    expect(await site.change('scale', 'web', '1')).toMatchObject({ code: 0, changes: [{ instances: { from: 0, to: 1 } }] });
    expect(await site.versions()).toEqual(['v1', undefined]);

    await site.change('scale', 'web', '0');
    site.declare({ other: site.web('other', { instances: 1 }) });
    expectFailure(await site.command('apply', '-f', 'reknit.yaml'), 2, /lacks web, .* --confirm web$/m);
    const { changes } = await site.change('apply', '-f', 'reknit.yaml', '--confirm', 'web');
    expect(changes.map(({ kind, component }) => `${component} ${kind}`)).toEqual(['other added', 'web removed']);
  });

  test('lists the revisions, and rolls back past one that failed', async ({ site, expect }) => {
    const web = (version: string): object => ({ web: site.web(version, { instances: 1 }) });
    site.declare(web('v1'));
    await site.begin();
    expectFailure(await site.command('rollback'), 1, /no earlier revision/);
    await site.apply(web('v2'));
    await site.apply(web('broken'));
    expect(await site.change('rollback')).toMatchObject({ code: 0, revision: 5 });
    expect(await site.versions(1)).toEqual(['v1']);
    expect(await site.change('rollback', '2')).toMatchObject({ code: 0 });
    expect(await site.versions(1)).toEqual(['v2']);
    expect(await site.command('rollback', '99')).toMatchObject({ code: 2 });

    const history = await answer(site, 'history', 'history');
    expect(history).toMatchObject({
      current: 6,
      revisions: [
        { revision: 1, by: 'reknit up', outcome: 'applied' },
        { revision: 2, outcome: 'applied', changes: [{ causes: ['env.VERSION'] }] },
        { revision: 3, outcome: 'restored' },
        { revision: 4, outcome: 'applied', undoes: 3 },
        { revision: 5, by: expect.stringContaining('rollback to 1') },
        { revision: 6, outcome: 'applied' },
      ],
    });
    expect(JSON.stringify(history)).not.toContain(TOKEN);
    expect((await site.command('history')).output).toMatch(/3 .* rolled back +web restarted \(env.VERSION\).*6 \*/s);
  });

  test('names a component for its instances, and a deployment by its file or directory', async ({ site, expect }) => {
    site.declare({ web: site.web('v1', { reload: 'SIGHUP' }) }, { data: 'shop' });
    await site.begin();
    // The last `reknit up` is not known from here on.
    site.environment = { XDG_STATE_HOME: site.path('other-user') };
    expect(await site.command('status')).toMatchObject({ code: 3 });
    const subjects = (list: readonly { readonly subject: string }[]): readonly string[] => list.map(({ subject }) => subject);
    const both = ['web-1', 'web-2'];
    site.write('settings', 'new');
    expect(subjects((await answer(site, 'restart', 'reload', 'web', '-f', 'reknit.yaml')).incidents)).toEqual(both);
    expect((await site.served()).map((each) => each?.settings)).toEqual(['new', 'new']);
    expect(subjects((await answer(site, 'pauses', 'pause', 'web', '--for', '1h', '--data', 'shop')).pauses)).toEqual(both);
    expect(await answer(site, 'pauses', 'resume', 'web', '--data', 'shop')).toMatchObject({ pauses: [] });
    expect(subjects((await answer(site, 'modes', 'mode', 'passive', 'web', '--data', 'shop')).modes)).toEqual(both);
    expect(await site.command('status', '--data', 'shop', '--endpoints', '127.0.0.1:1')).toMatchObject({ code: 2 });
    expect(await answer(site, 'down', 'down', '-f', 'reknit.yaml')).toMatchObject({ wasRunning: true });
    expect(subjects((await answer(site, 'why', 'why', 'web', '--data', 'shop')).incidents)).toEqual(both);
  });

  test('starts in the background, where a dead agent is replaced, until down', async ({ site, expect }) => {
    site.declare({ web: site.web('v1') });
    const detach = ['up', '-d', '-f', 'reknit.yaml', '--data', site.path('.reknit')];
    expect(await site.command(...detach)).toMatchObject({ code: 0, output: expect.stringMatching(/background.*reknit down\n/s) });
    const served = await site.served();
    expect(await site.command(...detach)).toMatchObject({ code: 0, output: expect.stringMatching(/was running already/) });
    expect([site.processes('--in-background').length, site.processes('keeper of').length]).toEqual([0, 1]);
    const agent = site.agent();
    process.kill(agent, 'SIGKILL');
    await expect.poll(() => site.agent()).not.toBe(agent);
    expect([await site.served(), await site.versions()]).toEqual([served, ['v1', 'v1']]);
    await site.command('down');
    await expect.poll(() => site.processes()).toEqual([]);
  });

  test('learns from up -d that a file is wrong, or that a program does not start', async ({ site, expect }) => {
    const detach = ['up', '-d', '-f', 'reknit.yaml', '--data', site.path('.reknit')];
    site.declare({ web: site.web('v1', { replicas: 2 }) });
    expectFailure(await site.command(...detach), 2, /write {2}instances:/);
    site.declare({ web: site.web('v1'), bad: { driver: 'process', command: './absent' } });
    expect(await site.command(...detach)).toMatchObject({
      code: 1,
      output: expect.stringMatching(/✗ bad +down: the program .*absent is missing/),
    });
    expect(await site.versions()).toEqual(['v1', 'v1']);
    await site.command('down');
  });

  test('learns from up -d that a program without a probe exits at once', async ({ site, expect }) => {
    site.declare({ bad: { driver: 'process', command: ['sh', '-c', 'sleep 0.3; echo no licence >&2; exit 1'] } });
    expectFailure(await site.command('up', '-d', '-f', 'reknit.yaml', '--data', site.path('.reknit')), 1, /no licence/);
    await expect.poll(() => site.processes()).toEqual([]);
  });

  test('learns from up -d that the etcd of the fleet cannot be used', async ({ site, expect }) => {
    site.write('secret', 'an example of 32 bytes or more, for a test');
    const hosts = { a: `127.0.0.1:${site.port + 4}` };
    site.declare({}, { fleet: { hosts, secret: 'secret', insecure: true, store: `127.0.0.1:${site.port + 6}` } });
    const { output } = await site.command('up', '-d', '-f', 'reknit.yaml', '--host', 'a', '--data', site.path('.reknit'));
    await site.command('down');
    expect(output).toMatch(/warning: fleet.store cannot be used yet: .*connection refused.*The agent \(pid \d+\) is running/s);
  });

  test('learns that the nodes of an earlier start run beside a file that declares none', async ({ site, expect }) => {
    const detach = ['up', '-d', '--data', site.path('.reknit')];
    site.declare({ web: site.web('v1') });
    await site.command(...detach, '--nodes', '1', '--client-port', `${site.port + 6}`);
    await site.command('down');
    const { output } = await site.command(...detach, '-f', 'reknit.yaml');
    await site.command('down');
    expect(output).toMatch(/reknit.yaml declares no nodes, but .* has some from an earlier start/);
  });

  test('gets a user unit that systemd accepts, and whose commands start and stop', async ({ site, expect }) => {
    site.declare({ web: site.web('v1') }, { data: 'my 100% $data' });
    const { output: unit } = await site.command('unit');
    site.write('reknit.service', unit);
    mkdirSync(site.path('run'));
    const verify = ['systemd-analyze', '--user', 'verify', site.path('reknit.service')];
    expect(await site.startProgram('env', `XDG_RUNTIME_DIR=${site.path('run')}`, ...verify).ended()).toMatchObject({ code: 0 });
    const run = (key: string) => {
      const words = new RegExp(`^${key}=(.*)$`, 'm').exec(unit)![1]!.match(/"[^"]*"|'[^']*'|\S+/g)!;
      const unquoted = words.map((word) => word.replace(/^["']|["']$/g, '').replace(/([%$])\1/g, '$1'));
      return site.startProgram('env', 'MAINPID=1', ...unquoted);
    };
    const main = run('ExecStart');
    await main.said(/Ctrl-C stops/);
    expect([await site.versions(), existsSync(site.path('my 100% $data/agent'))]).toEqual([['v1', 'v1'], true]);
    expect([(await run('ExecStop').ended()).code, (await main.ended()).code]).toEqual([0, 0]);
    expect(await site.versions()).toEqual([undefined, undefined]);
  });

  test('sees restarts, what the children of an instance use, and a scheme only where HTTP is spoken', async ({
    site,
    expect,
  }) => {
    const child =
      'kept = Buffer.alloc(200e6, 1); while (process.cpuUsage().user < 3e5); fs.writeFileSync("used", ""); setInterval(() => {}, 1e6)';
    const command = ['sh', '-c', '"$0" -e "$1"; exit', process.execPath, child];
    site.declare({ web: site.web('v1', { instances: 1 }), db: { driver: 'process', command, ports: site.port + 1 } });
    await site.begin();
    process.kill((await site.served(1))[0]!.pid, 'SIGKILL');
    await expect.poll(async () => existsSync(site.path('used')) && (await site.command('status')).code, COMMAND_PACE).toBe(0);
    const [web, db] = (await answer(site, 'status', 'status')).instances;
    expect([web.restarts, db.restarts, db.uptimeMs > web.uptimeMs]).toEqual([1, 0, true]);
    expect([db.memoryBytes > 200e6, db.cpuMs >= 290]).toEqual([true, true]);
    expect((await site.command('status')).output).toMatch(
      /web-1 +\d+ +running +http:.* MiB\n +db-1 +\d+ +running +127.0.0.1:\d+ /,
    );
  });

  test('is asked what a reference in an env file means, and has it expanded by a restart', async ({ site, expect }) => {
    site.write('.env', `HOST=db\nURL=\${HOST}:\${PORT}\n`);
    const app = {
      driver: 'process',
      command: ['sh', '-c', 'echo $URL > seen; exec sleep 1000'],
      envFile: '.env',
      ports: site.port,
    };
    site.declare({ app });
    expect((await site.command('up', '-f', 'reknit.yaml')).errors).toMatch(/in URL, which is passed on as it is/);
    site.declare({ app: { ...app, expandEnv: false } });
    await site.begin();
    await expect.poll(() => site.read('seen')).toBe(`\${HOST}:\${PORT}\n`);
    expect(await site.apply({ app: { ...app, expandEnv: true } })).toMatchObject({ changes: [{ causes: ['expandEnv'] }] });
    await expect.poll(() => site.read('seen')).toBe(`db:${site.port}\n`);
  });

  test('is asked for an init if Reknit is process 1', async ({ site, expect }) => {
    const asInit = ['-Urpf', '--kill-child', '--mount-proc', process.execPath, LAUNCHER, 'run', '--', 'sleep', '1000'];
    expect(await site.startProgram('unshare', ...asInit).said(/(process 1.*)\n/)).toMatch(/docker run --init/);
  });

  test('keeps the last instance after applying a broken file twice, and has the other undrained', async ({ site, expect }) => {
    const note = (word: string): readonly string[] => ['sh', '-c', `echo ${word} $PORT >> proxy`];
    const components = { web: site.web('v1', { config: 'settings', rollout: { drain: note('out'), undrain: note('in') } }) };
    const proxy = (): string => site.read('proxy');
    site.write('settings', 'good');
    site.declare(components);
    await site.begin();
    const [, second] = await site.served();
    site.write('settings', 'broken');
    expect(await site.apply(components)).toMatchObject({ code: 1 });
    expect((await site.command('status')).output).toMatch(/web-1 is still drained/);
    site.write('settings', 'good');
    await site.command('restart', 'web-1');
    await expect.poll(proxy).toBe(`out ${site.port}\nin ${site.port}\n`);

    site.write('settings', 'broken');
    expect([(await site.apply(components)).code, (await site.apply(components)).code]).toEqual([1, 1]);
    expect((await site.served())[1]).toEqual(second);
  });

  test('is not called healthy while an instance that serves cannot be undrained', async ({ site, expect }) => {
    const rollout = { drain: ['true'], undrain: ['sh', '-c', 'test ! -e refuse'] };
    site.declare({ web: site.web('v1', { rollout }) });
    await site.begin();
    site.write('refuse');
    expect(await site.apply({ web: site.web('v2', { rollout }) })).toMatchObject({ code: 1 });
    expect(await site.command('status')).toMatchObject({
      code: 1,
      output: expect.stringContaining('its proxy sends it nothing'),
    });
    rmSync(site.path('refuse'));
    await expect.poll(async () => (await site.command('status')).code, { timeout: 90_000, interval: 1000 }).toBe(0);
  });

  test('does not run the old version of a migration after the new one has failed, unless it is forced', async ({
    site,
    expect,
  }) => {
    const job = (script: string): object => ({
      driver: 'process',
      oneShot: true,
      oncePerFleet: true,
      command: ['sh', '-c', script],
    });
    const web = site.web('v1');
    const old = 'echo old >> ran; test ! -e fail';
    site.declare({ job: job(old), web });
    await site.begin();
    expect(await site.apply({ job: job('exit 1'), web })).toMatchObject({ code: 1 });
    const advice = (await site.command('status')).output;
    expect(advice).toMatch(/next: +reknit logs job-1/);
    expect(advice).not.toContain('reknit restart');
    const [id = ''] = /job-1-\w+-\w+/.exec(advice) ?? [];
    expect((await site.command('incident', id)).output).toMatch(/Next +reknit logs job-1/);
    for (const words of [
      ['restart', 'job-1'],
      ['restart', 'job'],
      ['start', 'job'],
    ]) {
      const { code, output, errors } = await site.command(...words);
      expect([code, output + errors]).toEqual([1, expect.stringMatching(/earlier version.*reknit restart job-1 --force/)]);
    }
    expect(site.read('ran')).toBe('old\n');
    expect(await site.command('restart', 'job-1', '--force')).toMatchObject({ code: 0 });
    expect(site.read('ran')).toBe('old\nold\n');
    site.write('fail');
    expect(await site.command('restart', 'job-1', '--force')).toMatchObject({ code: 1 });
    site.declare({ job: job(old), web });
    expect((await site.command('apply', '-f', 'reknit.yaml')).errors).toMatch(/job-1 does not run.*see +reknit logs job-1\n/);
  });

  test('can follow the advice for a job that has never succeeded, also after a change of it has failed', async ({
    site,
    expect,
  }) => {
    const job = (script: string): object => ({
      job: { driver: 'process', oneShot: true, command: ['sh', '-c', script], restart: 'never' },
      web: site.web('v1', { instances: 1 }),
    });
    site.declare(job('test -e mended'));
    await site.begin();
    expect(await site.apply(job('exit 1'))).toMatchObject({ code: 1, outcome: 'restored' });
    await expect.poll(async () => (await site.command('status')).output, COMMAND_PACE).toMatch(/next: +reknit restart job-1\n/);
    site.write('mended');
    expect(await site.command('restart', 'job-1')).toMatchObject({ code: 0, errors: '' });
  });

  test('sees a dependant wait for its turn, and restarts it although its repair waits for an approval', async ({
    site,
    expect,
  }) => {
    const job = { driver: 'process', oneShot: true, command: 'true' };
    site.declare({ job, web: site.web('v1', { recover: { mode: 'passive', dependsOn: ['job'] } }) });
    const up = await site.begin();
    expect(up.output).toMatch(/web-1 +waits to start: it depends on job/);
    expect(up.output).not.toContain('is down');
    process.kill((await site.served())[1]!.pid, 'SIGKILL');
    await up.said(/web-2 +is down and not started: mode passive/);
    expect(await site.command('restart', 'web')).toMatchObject({
      code: 0,
      output: expect.stringMatching(/web-2 +restarted and verified.*web-1 +restarted and verified/s),
    });
    expect(await site.versions()).toEqual(['v1', 'v1']);
  });

  test('is warned of a rollback to a revision whose job has failed', async ({ site, expect }) => {
    const job = (script: string): object => ({ driver: 'process', oneShot: true, command: ['sh', '-c', script] });
    site.declare({ job: job('true'), web: site.web('v1') });
    await site.begin();
    await site.apply({ job: job('exit 1'), web: site.web('v2') });
    const { output } = await site.command('rollback', '2', '--dry-run');
    expect(output).toMatch(/revision 2 was never applied completely.*does not run its version of a job/);
  });

  test('is not told of a restart while the pause before it lasts', async ({ site, expect }) => {
    site.declare({ web: site.web('v1', { rollout: { pause: '10m' } }) });
    await site.begin();
    await site.apply({ web: site.web('v1', { instances: 3, rollout: { pause: '10m' } }) });
    const restarting = site.start('restart', 'web');
    await restarting.said(/web-1 +waiting for the pause/);
    expect(restarting.output).not.toContain('restarting');
  });

  test('is warned of a rollout that protects little, and rolls back without an older migration', async ({ site, expect }) => {
    const components = (version: string): object => ({
      job: { driver: 'process', oneShot: true, oncePerFleet: true, command: ['sh', '-c', `echo ${version} >> ran`] },
      web: site.web(version, { detect: undefined }),
    });
    site.declare(components('v1'));
    await site.begin();
    await site.apply(components('v2'));
    expect(await site.change('rollback')).toMatchObject({ code: 0, changes: [{ component: 'web' }] });
    expect(site.read('ran')).toBe('v1\nv2\n');
    await site.command('stop', 'web-2');
    expect((await site.command('apply', '-f', 'reknit.yaml', '--dry-run')).output).toMatch(/has no probe.*serves nobody/s);
    expectFailure(await site.command('logs', '-f', 'reknit.yaml'), 2, /--file/);
  });
});
