// A member's alarm and a program's proxy on a real disk that is full: a small tmpfs, which needs root.
import { execFileSync, spawnSync } from 'node:child_process';
import { rmSync } from 'node:fs';
import { join } from 'node:path';
import { createClient } from '@reknit/client';
import { expect } from 'vitest';
import { request, test } from '../support/apply-site.js';
import { underLoad } from '../support/http-load.js';
import { COMMAND_PACE } from '../support/reknit-command.js';
import { atEnd, scratchDirectory } from '../support/scratch.js';

function mountDisk(size: string): string {
  const disk = scratchDirectory();
  execFileSync('mount', ['-t', 'tmpfs', '-o', `size=${size},mode=700`, 'tmpfs', disk]);
  atEnd(() => execFileSync('umount', ['--lazy', disk]));
  return disk;
}

function fill(disk: string): void {
  const { stderr } = spawnSync('dd', ['if=/dev/zero', `of=${disk}/filler`, 'bs=1M', 'oflag=append', 'conv=notrunc']);
  expect(`${stderr}`).toContain('No space');
}

test('the alarm NOSPACE ends by itself under --self-heal, and otherwise by a command', async ({ site }) => {
  const disk = mountDisk('900m');
  site.writeSecret();
  const start = (name: string, port: number, ...flags: string[]) => {
    const [url, peer] = [port, port + 1].map((each) => `http://127.0.0.1:${each}`) as [string, string];
    const urls = ['--listen-client-urls', url, '--listen-peer-urls', peer, '--initial-cluster', `${name}=${peer}`];
    site.start('node', '--name', name, '--data-dir', join(disk, name), '--secret-file', 'secret', ...urls, ...flags);
    const client = createClient({ endpoints: url });
    atEnd(() => client.close());
    const write = (): Promise<string> => client.put('key', 'value').then(() => 'written', String);
    return { url, answers: (text: string) => expect.poll(write, COMMAND_PACE).toContain(text) };
  };
  const [healing, plain] = [start('healing', site.port, '--self-heal'), start('plain', site.port + 10)];
  for (const each of [healing, plain]) await each.answers('written');
  for (const _ of [1, 2]) {
    fill(disk);
    for (const each of [healing, plain]) await each.answers('space exceeded');
    expect((await site.command('alarm', 'list', '--endpoints', healing.url)).output).toContain('NOSPACE');
    rmSync(join(disk, 'filler'));
    await healing.answers('written');
  }
  await plain.answers('space exceeded');
  expect(await site.command('alarm', 'disarm', '--endpoints', plain.url)).toMatchObject({ code: 0 });
  await plain.answers('written');
});

test('on a full disk a proxy follows its instances, and is restarted', async ({ site }) => {
  const disk = mountDisk('16m');
  const front = site.port + 5;
  site.declare({ web: site.web('v1', { proxy: front }) }, { data: join(disk, 'data') });
  const up = await site.begin();
  try {
    const expectServedBy = async (...positions: readonly number[]): Promise<void> => {
      const compare = async (): Promise<boolean> => {
        fill(disk);
        const { answers, failures } = await underLoad(`http://127.0.0.1:${front}/`, 'new', async () => undefined);
        const served = await site.served();
        expect([failures, new Set(answers)]).toEqual([[], new Set(positions.map((at) => JSON.stringify(served[at])))]);
        return true;
      };
      await expect.poll(compare, COMMAND_PACE).toBe(true);
    };
    await expectServedBy(0, 1);
    // It still answers, so only the list keeps connections away from it.
    site.write('hold-v1-web-1');
    await expect.poll(async () => (await site.command('status')).code, COMMAND_PACE).toBe(1);
    await expectServedBy(1);
    rmSync(site.path('hold-v1-web-1'));
    await expectServedBy(0, 1);
    process.kill((await request(front)).pid, 'SIGKILL');
    await expectServedBy(0, 1);
    process.kill(site.status().instances.find(({ name }) => name === 'web-proxy-1')!.pid, 'SIGKILL');
    await expectServedBy(0, 1);
    rmSync(join(disk, 'filler'));
    await expect.poll(() => site.command('status'), COMMAND_PACE).toMatchObject({ code: 0 });
  } finally {
    await up.kill('SIGINT');
  }
});
