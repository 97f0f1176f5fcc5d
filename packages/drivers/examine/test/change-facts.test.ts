// What the collectors take for a change, a held lock and a slow command.
import { closeSync, mkdirSync, mkdtempSync, openSync, realpathSync, rmSync, utimesSync, writeFileSync } from 'node:fs';
import { tmpdir } from 'node:os';
import { dirname, join, relative } from 'node:path';
import { expect, onTestFinished, test } from 'vitest';
import { readMounts } from '../../linux/src/files/mounts.js';
import { slowestIn } from '../../redis/src/slow-log.js';
import { ChangeLog } from '../src/change-log.js';
import { addressesInFiles, readDeclaredFiles } from '../src/declared.js';
import { lockOn } from '../src/descriptors.js';
import { EditedFiles } from '../src/edited-files.js';
import { openRequestsIn } from '../src/open-requests.js';
import { Polls } from '../src/polls.js';
import type { SubjectView } from '../src/subject-view.js';

function startedAt(...moments: readonly number[]): ChangeLog {
  const log = new ChangeLog();
  for (const at of moments) {
    log.noteStart(at, '/srv');
    log.noteService(at + 2000, [1, 2], at + 2000);
  }
  return log;
}

function temporaryDirectory(): string {
  const directory = realpathSync(mkdtempSync(join(tmpdir(), 'reknit-changes-')));
  onTestFinished(() => rmSync(directory, { recursive: true }));
  return directory;
}

const CODE = { path: '/srv/app.py', at: 10_000, isLive: false };
const DEPLOY = { kind: 'deploy', what: ['cwd'], revision: 2, from: 19_000, until: 30_000 } as const;

test('edited code counts from the first start after it, even a day later and in a crash loop', () => {
  const crashes = Array.from({ length: 50 }, (_, count) => 86_400_000 + 5000 * count);
  expect(startedAt(0).ofService([], [CODE])).toEqual([]);
  expect(startedAt(0, ...crashes).ofService([], [CODE])).toMatchObject([{ from: 86_400_000, writtenAt: 10_000 }]);
});

test('edited code counts from the first start after it, although an earlier crash loop has filled the list', () => {
  const loopFrom = (first: number) => Array.from({ length: 30 }, (_, count) => first + 4000 * count);
  const log = startedAt(...loopFrom(0), ...loopFrom(300_000));
  expect(log.ofService([], [{ ...CODE, at: 290_000 }])).toMatchObject([{ from: 300_000 }]);
});

test('edited code counts once the workers are replaced', () => {
  const log = startedAt(0);
  log.noteService(12_000, [1, 3], 2000);
  expect(log.ofService([], [CODE])).toMatchObject([{ from: 10_000, until: 12_000 }]);
});

function deployed(log: ChangeLog, at: number, version: string): ChangeLog {
  log.noteStart(at, '/srv', version);
  log.noteService(at + 2000, [1], at + 2000);
  return log;
}

test('a deploy is proven once the program has clients a minute later', () => {
  const log = deployed(deployed(new ChangeLog(), 0, 'old'), 20_000, 'new');
  log.noteClients(50_000);
  expect([log.isUntried([DEPLOY]), log.ofService([DEPLOY], [])[0]?.isProven]).toEqual([true, undefined]);
  log.noteClients(90_000);
  expect([log.isUntried([DEPLOY]), log.ofService([DEPLOY], [])[0]?.isProven]).toEqual([false, true]);
});

test('a rollback is not suspected, and neither is the deploy of a proven version', () => {
  const log = deployed(new ChangeLog(), 0, 'old');
  expect(deployed(deployed(new ChangeLog(), 0, 'new'), 20_000, 'old').isUntried([])).toBe(false);
  log.noteClients(90_000);
  deployed(deployed(log, 100_000, 'new'), 200_000, 'old');
  const again = { ...DEPLOY, from: 199_000, until: 210_000 };
  expect([log.isUntried([again]), log.ofService([again], [])[0]?.isProven]).toEqual([false, true]);
});

test('what a start script writes is no edit', () => {
  expect(startedAt(0, 9000, 20_000).ofService([], [CODE])).toEqual([]);
});

test('the files of a new release belong to its deploy, and a deploy of one file is an edit', () => {
  const log = startedAt(0);
  log.noteStart(20_000, '/srv/2');
  expect(log.ofService([DEPLOY], [CODE])).toMatchObject([{ kind: 'deploy', from: 20_000 }]);
  expect(startedAt(0, 20_000).ofService([{ ...DEPLOY, what: [CODE.path] }], [CODE])).toMatchObject([{ kind: 'edit' }]);
});

test("a job's run is a change, except at the agent's start", () => {
  expect(startedAt(0).ofJob([])).toEqual([]);
  expect(startedAt(20_000).ofJob([DEPLOY])).toMatchObject([{ kind: 'job', revision: 2 }]);
  expect(startedAt(0, 50_000).ofJob([DEPLOY])).toMatchObject([{ from: 50_000, revision: undefined }]);
});

test("the search finds settings below the directory, but neither the program's data nor another's files", async () => {
  const cwd = temporaryDirectory();
  const write = (name: string, seconds: number): void => {
    mkdirSync(dirname(join(cwd, name)), { recursive: true });
    writeFileSync(join(cwd, name), '');
    utimesSync(join(cwd, name), seconds, seconds);
  };
  for (const name of ['conf.d/a.conf', 'flags.json', 'data/a.json', 'other/app.py']) write(name, 1);
  write('counts.json', 4e9);
  const managed = { instance: { cwd, command: 'app', args: [], env: {} }, component: { config: [] } };
  const scope = { view: { managed } as unknown as SubjectView, mounts: [], skewMs: 0 };
  const files = new EditedFiles();
  await files.survey(3e12, scope);
  for (const name of ['counts.json', 'flags.json']) write(name, 4e9 + 1);
  const edits = await files.find(scope, { included: [], written: [], uses: (path) => !path.includes('/other/') });
  expect(edits.map(({ path }) => relative(cwd, path))).toEqual(['flags.json', 'conf.d/a.conf']);
});

test.each(['--threads 8 shop.app:app', 'shop.app:create_app()', '-m shop.app', '-A shop.app worker'])(
  'the addresses in the module of  %s  are known',
  async (words) => {
    const cwd = temporaryDirectory();
    mkdirSync(join(cwd, 'shop'));
    writeFileSync(join(cwd, 'shop/app.py'), "urlopen('http://10.0.0.2:8000/token')");
    writeFileSync(join(cwd, 'worker.py'), "urlopen('http://10.0.0.3:8000/token')");
    const declaration = { component: { config: [] }, instance: { command: 'server', args: words.split(' '), env: {}, cwd } };
    const files = await readDeclaredFiles(declaration as never, readMounts());
    expect(addressesInFiles(files.values())).toEqual(['10.0.0.2:8000']);
  },
);

test('a lock under another device number is held, unless its holder lacks the file', () => {
  const file = { ino: 5, dev: 40, path: join(temporaryDirectory(), 'app.lock') };
  const lock = { pid: process.pid, inode: 5, minorDevice: 41, isAwaited: false };
  expect(lockOn(file, [lock])).toBeUndefined();
  expect(lockOn(file, [{ ...lock, pid: -1 }])?.pid).toBe(0);
  const descriptor = openSync(file.path, 'w');
  onTestFinished(() => closeSync(descriptor));
  expect(lockOn(file, [lock])).toEqual(lock);
});

test('the slow log gives the dearest recent command and its sender, without arguments', () => {
  const entries = [
    [4, 99, 1.5e6, ['eval', 'secret'], '10.0.0.1:4000'],
    [3, 98, 2e6, ['keys', '*'], '10.0.0.2:4000'],
    [2, 97, 1.5e6, ['EVAL', 'secret'], '10.0.0.1:3999'],
    [1, 10, 9e6, ['save'], '10.0.0.3:4000'],
  ] as const;
  expect(slowestIn(entries, 100_000)).toEqual({ command: 'EVAL', client: '10.0.0.1:4000', count: 2, totalMs: 3000 });
});

test('a deploy begins with the stop of the old process, however long that takes', () => {
  const log = startedAt(0);
  log.noteStop(20_000);
  log.noteStart(27_000, '/srv');
  expect(log.ofService([DEPLOY], [])).toMatchObject([{ from: 20_000 }]);
});

test.each([
  ['data_segs_out:1 lastsnd:900 lastrcv:900 lastack:900', [false]],
  ['data_segs_out:9 data_segs_in:8 lastsnd:900 lastrcv:4000 lastack:860', [false]],
  ['data_segs_out:9 data_segs_in:8 lastsnd:900 lastrcv:900 lastack:860', [true]],
  ['data_segs_out:9 data_segs_in:9 lastsnd:900 lastrcv:900 lastack:900', []],
  ['data_segs_out:9 data_segs_in:9 lastsnd:20000 lastrcv:20000 lastack:5000', []],
  ['data_segs_out:9 data_segs_in:8 lastsnd:20 lastrcv:4000 lastack:20', []],
  ['data_segs_out:90 lastsnd:900 lastrcv:60000 lastack:900', []],
  ['lastsnd:900 lastrcv:900 lastack:900', []],
])('a connection with %s has open requests that are follow-ups: %j', (fields, followUps) => {
  const output = `0 0 127.0.0.1:40000 127.0.0.1:5432 ino:7 sk:1\n\t cubic rto:204 ${fields}\n`;
  expect(openRequestsIn(output).map(({ isFollowUp }) => isFollowUp)).toEqual(followUps);
});

test('requests that were open while a program was well are usual, but not those of the failure', () => {
  const polls = new Polls();
  const socket = { state: 'established', localPort: 1, local: '', remote: '10.0.0.2:6379', unread: 0, retransmits: 0 } as const;
  const outgoing = ['a', 'b', 'c'].map((target) => ({ ...socket, target }));
  for (const [at, open] of [
    [0, 0],
    [1000, 1],
    [2000, 2],
    [9000, 3],
  ]) {
    polls.noteSurvey(7, { at: at!, outgoing, networkPid: undefined });
    if (polls.due)
      polls.noteLook(outgoing.slice(0, open).map(({ target }) => ({ target, waitedMs: 900, isFollowUp: false, packets: 1 })));
  }
  expect([polls.usualAt(socket.remote, 5000), polls.usualAt(socket.remote, 9000)]).toEqual([1, 3]);
});

test('one slow answer among several looks does not make a server one that is polled', () => {
  const polls = new Polls();
  const socket = {
    target: 'a',
    state: 'established',
    localPort: 1,
    local: '',
    remote: 'api:80',
    unread: 0,
    retransmits: 0,
  } as const;
  for (const at of [0, 1000, 3000, 7000, 15_000]) {
    polls.noteSurvey(7, { at, outgoing: [socket], networkPid: undefined });
    if (polls.due) polls.noteLook(at < 7000 ? [] : [{ target: 'a', waitedMs: 900, isFollowUp: false, packets: 1 }]);
  }
  expect([0, 7000, 15_000].map((before) => polls.isMostlyOpenAt('api:80', before))).toEqual([false, false, true]);
});
