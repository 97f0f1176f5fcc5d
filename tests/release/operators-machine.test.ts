// The questions and the drains of an operator who never logs in to a host.
import { appendFileSync } from 'node:fs';
import { expect, onTestFinished, test } from 'vitest';
import { canHaveMachines, Site } from '../support/machines/site.js';
import { makeTarballs } from '../support/machines/tarballs.js';
import { COMMAND_PACE, LAUNCHER } from '../support/reknit-command.js';

test.skipIf(!canHaveMachines())('status, why, logs, history and host work beside the folder', { timeout: 900_000 }, async () => {
  const site = new Site();
  onTestFinished(() => site.close());
  await site.open('a', 'b', 'c');
  await makeTarballs(site, {
    light: (await site.type(`ln -s ${LAUNCHER} /usr/local/bin/reknit; reknit --version`)).match(/\d\S+/)![0],
  });
  const type = (line: string) => site.start('reknit', ...line.split(' ')).ended();
  const json = async (line: string) => JSON.parse((await type(`${line} --json`)).output);
  const web = {
    driver: 'process',
    command: ['sh', '-c', 'hostname; exec sleep 1d'],
    hosts: ['c', 'b'],
    verify: [{ soak: '200ms' }],
  };
  await site.type('reknit init --remote-commands --hosts a=10.0.0.1,b=10.0.0.2,c=10.0.0.3');
  appendFileSync(site.atDesk('fleet/reknit.yaml'), `components: ${JSON.stringify({ web })}\n`);
  await site.type('reknit install --user admin --tarball light.tar.gz');

  await expect.poll(() => json('status'), COMMAND_PACE).toMatchObject({ health: 'healthy' });
  expect(await json('why web --host c')).toMatchObject({ examinations: [{ subject: 'web-1' }] });
  expect(await json('history --fleet')).toMatchObject({ current: 1 });
  expect((await type('logs --since 1h')).output).toMatch(/^a +\|.*^b +\|.*^web-1 \| c$/ms);

  const following = site.start('reknit', 'logs', '-f', 'web');
  await following.said(/web-1 \| c/);
  const followers = () => site.type('ssh a ps axww | grep -c "logs web" || true').then(Number);
  expect(await followers()).toBeGreaterThan(0);
  await following.kill('SIGINT');
  await expect.poll(followers, COMMAND_PACE).toBe(0);

  expect(await json('host drain c')).toMatchObject({ ok: true, moves: [{ subject: 'web-1', to: 'b', state: 'moved' }] });
  expect(await json('host undrain c')).toMatchObject({ wasDrained: true });
  await site.type('ssh a systemctl stop reknit');
  expect(await type('status')).toMatchObject({ code: 1, errors: expect.stringContaining('through host b') });
  expect(await type('logs agent --host a')).toMatchObject({ code: 0, output: expect.stringMatching(/^agent \|/) });
});
