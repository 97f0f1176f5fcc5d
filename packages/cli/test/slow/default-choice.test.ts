// Which deployment a command addresses if several run, and what it says about a name that another host has.
import { existsSync, mkdirSync, readFileSync, writeFileSync } from 'node:fs';
import { join } from 'node:path';
import { directoryToStart } from '@reknit/operations/cluster';
import { afterEach, beforeEach, expect, test, vi } from 'vitest';
import { capture } from '../../../../tests/support/output.js';
import { scratchDirectory } from '../../../../tests/support/scratch.js';
import { rememberUp } from '../../../operations/src/cluster/deployment/last-up.js';
import { runProgram } from '../../src/program.js';
import { scriptedAgent, writeDeployment } from '../scripted-agent.js';

const before = process.cwd();
let home: string;
let notes: string[];
let asked: string[];
beforeEach(() => {
  [home, notes, asked] = [scratchDirectory(), [], []];
  vi.stubEnv('XDG_STATE_HOME', home);
  vi.stubEnv('REKNIT_ENDPOINTS', '');
  capture('stdout', () => undefined);
  vi.spyOn(console, 'error').mockImplementation((text) => notes.push(text));
});
afterEach(() => {
  process.chdir(before);
  vi.restoreAllMocks();
  vi.unstubAllEnvs();
});

function enter(folder: string): void {
  mkdirSync(join(home, folder), { recursive: true });
  process.chdir(join(home, folder));
}

async function start(folder: string, data = `${folder}/.reknit`): Promise<string> {
  const dataDir = join(home, data);
  enter(folder);
  await scriptedAgent(dataDir, {
    execute: async ({ kind }) => {
      asked.push(dataDir);
      return kind === 'incidents' ? [] : { pauses: [] };
    },
  });
  vi.stubEnv('REKNIT_DATA', '');
  rememberUp({ dataDir, endpoints: [] });
  return dataDir;
}

test('if two run that were started in this folder, nothing is changed or saved without a flag or a variable', async () => {
  const [staging, production] = [await start('staging'), await start('staging', 'production')];
  for (const line of [
    'stop web',
    'restart web',
    'resume',
    'mode observe',
    'backup now',
    'bundle',
    'keyspace create k',
    'upgrade',
  ])
    await expect(runProgram(line.split(' ')), line).rejects.toThrow(
      `--data ${staging}  for this folder's, or  --data ${production}`,
    );
  expect(asked).toEqual([]);
  await runProgram(['resume', '--data', production]);
  vi.stubEnv('REKNIT_DATA', staging);
  await runProgram(['resume']);
  expect([asked, notes]).toEqual([[production, staging], []]);
});

test('a command names its choice only if there are several', async () => {
  const staging = await start('staging');
  await runProgram(['resume']);
  expect(notes).toEqual([]);
  const production = await start('production');
  await runProgram(['resume']);
  enter('staging');
  await runProgram(['incidents']);
  expect(notes).toEqual([
    expect.stringContaining(`using ${production}, which was started last`),
    expect.stringContaining(`using ${staging} of this folder`),
  ]);
});

test('a deployment belongs to the folder that it was started from, and to that of its file', async () => {
  const staging = await start('staging', 'data');
  await start('production');
  enter('copy');
  writeFileSync('reknit.yaml', 'data: "../data" # shared\n');
  for (const folder of ['copy', 'staging']) {
    enter(folder);
    await runProgram(['resume']);
  }
  expect(asked).toEqual([staging, staging]);
});

test("the folder's deployment comes before a stopped demo, and beside its file even if it is stopped itself", async () => {
  const [shop, demo] = [await start('shop'), join(home, 'shop/.reknit/demo')];
  writeDeployment(demo, { settings: { isDemo: true } });
  rememberUp({ dataDir: demo, endpoints: [] });
  writeDeployment(join(home, 'blog/.reknit'), {});
  vi.stubEnv('REKNIT_DATA', '');
  await runProgram(['resume']);
  expect([asked, notes]).toEqual([[shop], []]);
  await start('production');
  enter('blog');
  writeFileSync('reknit.yaml', '');
  await expect(runProgram(['resume'])).rejects.toMatchObject({ exitCode: 3 });
  expect(asked).toEqual([shop]);
});

test('a stopped deployment in a folder without a file, or a second one beside its own, forbids nothing', async () => {
  await start('production', 'production/.reknit/run/job');
  writeDeployment(join(home, 'old/.reknit'), {});
  const production = await start('production');
  await runProgram(['resume']);
  enter('old');
  await runProgram(['resume']);
  expect(asked).toEqual([production, production]);
});

test('beside a file that was never started, down leaves another project running, and other commands name it', async () => {
  const shop = await start('shop');
  enter('blog');
  writeFileSync('reknit.yaml', '');
  await expect(runProgram(['down'])).rejects.toMatchObject({ exitCode: 2, message: expect.stringContaining(`--data ${shop}`) });
  expect(asked).toEqual([]);
  await runProgram(['incidents']);
  expect(notes).toEqual([expect.stringContaining(`using ${shop}, because`)]);
});

test('a file that was started from another folder counts as started', async () => {
  const dataDir = await start('elsewhere', 'data');
  rememberUp({ dataDir, endpoints: [] }, join(home, 'blog/reknit.yaml'));
  enter('blog');
  writeFileSync('reknit.yaml', '');
  await runProgram(['resume']);
  expect([asked, notes]).toEqual([[dataDir], []]);
});

test('a start by 0.5.0, which recorded no file, is not taken for another project', async () => {
  const dataDir = await start('elsewhere', 'data');
  writeFileSync(join(home, 'reknit/starts.json'), JSON.stringify([{ dataDir, folder: process.cwd() }]));
  enter('blog');
  writeFileSync('reknit.yaml', '');
  await runProgram(['resume']);
  expect([asked, notes]).toEqual([[dataDir], []]);
});

test('a start takes REKNIT_DATA, unless it would leave its data behind for an empty directory', () => {
  const [usual, named] = [join(home, 'usual'), join(home, 'named')];
  const chosen = (flag?: string): string => {
    vi.stubEnv('REKNIT_DATA', named);
    return directoryToStart(flag, { data: usual });
  };
  expect(chosen()).toBe(named);
  writeDeployment(usual, {});
  expect([chosen(), chosen('flag')]).toEqual([usual, 'flag']);
  writeDeployment(named, {});
  expect(chosen()).toBe(named);
});

test('without remote commands, a component of another host is said to be there', async () => {
  const names = { '127.0.0.1:1': 'a', '127.0.0.1:2': 'b' };
  const report = { subjects: [{ subject: 'web-1', component: 'web', activity: 'serving' }], canPage: false, alarms: [] } as const;
  await scriptedAgent(join(home, 'a'), {
    settings: {
      host: {
        secretFile: join(home, 'a/secret'),
        seat: { host: 'a', address: '127.0.0.1' },
        spares: [],
        replaceAfterMs: 0,
        joins: false,
        gossip: { host: 'a', listen: '127.0.0.1:1', seeds: Object.keys(names), names },
      },
    },
    status: { evidence: { now: 0, hosts: [{ name: 'b', ageMs: 0, report }] } },
  });
  for (const command of ['restart', 'stop', 'logs'])
    await expect(runProgram([command, 'web'])).rejects.toThrow(/web is on host b.*fleet\.remoteCommands/);
  await expect(runProgram(['restart', 'wbe'])).rejects.toThrow('there is no component "wbe"');
});

const type = (line: string): Promise<number> => runProgram(line.split(' '));
const INIT = 'init --insecure --hosts a=10.0.0.1,b=10.0.0.2,c=10.0.0.3';

test("on the operator's machine, a command for the fleet says where and how to type it", async () => {
  enter('desk');
  await expect(type('apply --fleet')).rejects.toThrow('where you ran  reknit init');
  await type(INIT);
  for (const line of ['restart web', 'rollback --host b'])
    await expect(type(line), line).rejects.toThrow(`ssh HOST reknit ${line}`);
  for (const line of ['apply', 'apply --cancel', 'rollback', 'scale web 2', 'down'])
    await expect(type(line), line).rejects.toThrow(`reknit ${line} --fleet`);
  await expect(type('history --data typo')).rejects.toThrow('nothing was started in');
  await start('tutorial');
  enter('desk');
  await type('resume');
  expect(notes.at(-1)).toContain('on this machine, not the fleet of');
});

test("on the operator's machine, a question goes over ssh unless something was started there", async () => {
  enter('desk');
  await type(INIT);
  writeFileSync('ssh', '#!/bin/sh\nexit 255', { mode: 0o755 });
  vi.stubEnv('PATH', process.cwd());
  for (const line of ['status', 'why', 'history', 'logs -f web', 'incidents', 'host drain b', 'rebalance'])
    await expect(type(line), line).rejects.toMatchObject({
      exitCode: 3,
      message: expect.stringContaining('no running host of fleet'),
    });
  await expect(type('host drain')).rejects.toThrow('reknit host drain HOST');
  await expect(type('logs --host d')).rejects.toThrow('there are a, b, c');
  await start('tutorial');
  enter('desk');
  expect(await type('history')).toBe(0);
  for (const flag of ['--fleet', '--host b', '-f fleet/reknit.yaml'])
    await expect(type(`history ${flag}`), flag).rejects.toThrow('no running host of fleet');
});

test("the fleet's folder is found from beside it and from inside, and its file may end its lines with CR", async () => {
  enter('desk');
  await type(INIT);
  writeFileSync('fleet/reknit.yaml', readFileSync('fleet/reknit.yaml', 'utf8').replaceAll('\n', '\r'));
  expect([await type('config check --strict'), await type('ports')]).toEqual([0, 0]);
  enter('desk/fleet');
  await type(`${INIT},d=10.0.0.4`);
  expect(['fleet', 'machines/d'].filter(existsSync)).toEqual(['machines/d']);
});
