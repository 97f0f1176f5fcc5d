import { execFileSync, spawn } from 'node:child_process';
import { once } from 'node:events';
import fs from 'node:fs';
import { join } from 'node:path';
import { beforeEach, describe, expect, it, onTestFinished } from 'vitest';
import { scratchDirectory } from '../../../../tests/support/scratch.js';
import { readEnvFile } from '../../launch/src/env-file.js';
import { runningPostmaster } from '../../postgres/src/data-directory.js';
import { Layout } from '../../postgres/src/layout.js';
import { logFiles } from '../../programs/src/process/log-files.js';
import { rotate } from '../../programs/src/process/rotate.js';
import { DriverBench } from '../../programs/test/support/driver-bench.js';
import { guardedFs, listDirectory, makeDirectory, readText } from '../src/files/guarded-fs.js';
import { rooted, UnsafePath, withPinnedSync } from '../src/files/pinned-path.js';
import { createLogTail } from '../src/probes/log-tail.js';

const USER = { uid: 65534, gid: 65534 };
let top = '';
const at = (name: string): string => join(top, name);

beforeEach(() => {
  top = scratchDirectory();
  fs.chmodSync(top, 0o755);
});

it('resolves a path below another root, which no link leads out of', async () => {
  fs.mkdirSync(at('etc'));
  fs.writeFileSync(at('etc/passwd'), 'theirs');
  fs.symlinkSync('/etc/passwd', at('absolute'));
  fs.symlinkSync('../../../etc/passwd', at('relative'));
  for (const link of ['/absolute', '/relative'])
    expect(await guardedFs.promises.readFile(rooted(top, link), 'utf8')).toBe('theirs');
  for (const path of ['/', '/etc', '/etc/passwd', '/absolute'])
    expect((await guardedFs.promises.lstat(rooted(top, path))).ino).toBe(fs.lstatSync(at(path)).ino);
});

it('refuses a pipe and a loop of links, and names the declared path in errors', async () => {
  execFileSync('mkfifo', [at('pipe')]);
  fs.symlinkSync('loop', at('loop'));
  expect(() => readText(at('pipe'))).toThrow('is not a regular file');
  expect(() => guardedFs.readFileSync(at('loop'))).toThrow('too many symbolic links');
  await expect(guardedFs.promises.open(at('no/file'))).rejects.toThrow(`'${at('no/file')}'`);
  expect(() => guardedFs.renameSync(at('a'), at('b'))).toThrow(`'${at('a')}' -> '${at('b')}'`);
});

it('stays in the checked directory when a link takes its place', () => {
  for (const name of ['checked', 'other']) fs.mkdirSync(at(name));
  withPinnedSync(at('checked'), { to: 'write' }, ({ path }) => {
    fs.renameSync(at('checked'), at('moved'));
    fs.symlinkSync('other', at('checked'));
    fs.writeFileSync(join(path, 'file'), '');
  });
  expect([listDirectory(at('moved')), listDirectory(at('other'))]).toEqual([['file'], []]);
});

describe.runIf(process.geteuid?.() === 0)("root below another user's directory", () => {
  function link(target: string, name: string): string {
    fs.symlinkSync(at(target), at(name));
    fs.lchownSync(at(name), USER.uid, USER.gid);
    return at(name);
  }
  function write(name: string, mode: number): void {
    fs.writeFileSync(at(name), name);
    fs.chmodSync(at(name), mode);
  }
  const layoutOf = (data: string): Layout => new Layout(data, { cwd: top, env: {}, ids: USER });

  beforeEach(() => {
    for (const name of ['home', 'volume/wal']) makeDirectory(at(name), USER);
    for (const name of ['etc/closed', 'etc/empty']) makeDirectory(at(name));
    write('etc/private', 0o600);
    write('etc/public', 0o644);
    write('etc/closed/public', 0o644);
  });

  it('reads through a link only what that user could read', async () => {
    fs.linkSync(at('etc/private'), at('home/hard'));
    fs.symlinkSync('../etc/private', at('home/made-by-root'));
    const links = [link('etc/private', 'home/a'), link('etc/closed/public', 'home/b'), `${link('etc', 'home/c')}/private`];
    for (const path of [...links, link('home/a', 'home/chain'), at('home/hard'), at('home/made-by-root')]) {
      expect(() => readText(path), path).toThrow(UnsafePath);
      await expect(guardedFs.promises.copyFile(path, at('home/copy')), path).rejects.toThrow(UnsafePath);
    }
    expect(readText(at('home/c/public'))).toBe('etc/public');
    fs.chownSync(at('etc/private'), 0, USER.gid);
    fs.chmodSync(at('etc/private'), 0o640);
    expect(readText(at('home/a'))).toBe('etc/private');
  });

  it('changes nothing through a link that the user could not change', async () => {
    const etc = link('etc', 'home/etc');
    const { O_CREAT, O_TRUNC, O_WRONLY } = fs.constants;
    for (const change of [
      () => layoutOf('home/db').write(`${etc}/new`, 'text'),
      () => guardedFs.openSync(link('etc/public', 'home/log'), O_CREAT | O_TRUNC | O_WRONLY),
      () => guardedFs.rmSync(`${etc}/public`, { force: true }),
      () => guardedFs.renameSync(`${etc}/private`, at('home/taken')),
      () => makeDirectory(`${etc}/new/below`, USER),
      () => makeDirectory(link('etc/empty', 'home/empty'), USER),
    ])
      expect(change).toThrow(UnsafePath);
    await expect(guardedFs.promises.rm(`${etc}/closed`, { recursive: true })).rejects.toThrow(UnsafePath);
    await guardedFs.promises.rm(at('home'), { recursive: true });
    expect(listDirectory(top)).toEqual(['etc', 'volume']);
    expect(listDirectory(at('etc'))).toEqual(['closed', 'empty', 'private', 'public']);
  });

  it("works through a link to the user's directory on another volume", async () => {
    const wal = link('volume/wal', 'home/pg_wal');
    layoutOf('home').write(`${wal}/history`, 'text');
    await guardedFs.promises.copyFile(`${wal}/history`, `${wal}/copy`);
    expect(readText(at('volume/wal/copy'))).toBe('text');
    expect(layoutOf('home/pg_wal').data).toBe(at('volume/wal'));
  });

  it("takes a link as the data directory only if it is root's, or leads to a place of the user's", () => {
    fs.symlinkSync('etc/new', at('db'));
    expect(layoutOf('db').data).toBe(at('etc/new'));
    expect(() => layoutOf(link('etc/new', 'home/db')).requireOwner()).toThrow('name the real directory');
  });

  it('keeps logs and env files away from the files of root', async () => {
    const log = link('etc/private', 'home/log');
    expect(() => readEnvFile(log)).toThrow('controls the link');
    expect(logFiles.readEnd(log, 100)).toBeUndefined();
    for (const path of [log, link('etc/new', 'home/dangling'), `${link('etc', 'home/logs')}/below/log`])
      expect(() => logFiles.withLog(path, USER, () => undefined)).toThrow(UnsafePath);
    await expect(rotate(log, { bytesMax: 1, keep: 1 })).rejects.toThrow(UnsafePath);
    const tail = createLogTail(log, 'end');
    fs.appendFileSync(log, '\nmore\n');
    expect(tail.read().lines).toEqual([]);
    logFiles.withLog(link('volume/wal/new', 'home/good'), USER, (path) => fs.writeFileSync(path, 'text'));
    expect(logFiles.readEnd(at('home/good'), 3)).toBe('ext');
  });

  it('starts an instance whose log is refused, and keeps its output', async () => {
    const bench = new DriverBench();
    const driver = bench.driver({
      command: ['echo', 'started'],
      log: { file: link('etc/private', 'home/log'), bytesMax: 1024, keep: 0 },
    });
    await bench.start(driver).ended;
    expect([driver.lastLines(driver.subjects[0]!), readText(at('etc/private'))]).toEqual([['started'], 'etc/private']);
  });

  it('does not pass the set-user-ID bit of a log on to its copy', async () => {
    write('home/log', 0o4700);
    await rotate(at('home/log'), { bytesMax: 1, keep: 1 });
    expect(fs.statSync(at('home/log.1')).mode & 0o7777).toBe(0o600);
  });

  it("takes no process of root for the user's server, whatever postmaster.pid says", async () => {
    fs.symlinkSync('/bin/sh', at('postgres'));
    const [ofRoot, ofUser] = await Promise.all(
      [{}, USER].map(async (ids) => {
        const child = spawn(at('postgres'), { ...ids, argv0: 'sh', cwd: at('home') });
        onTestFinished(() => void child.kill());
        child.stdin.write('echo\n');
        await once(child.stdout, 'data');
        fs.writeFileSync(at('home/postmaster.pid'), `${child.pid}\n`);
        return runningPostmaster(layoutOf('home'))?.pid === child.pid;
      }),
    );
    expect({ ofRoot, ofUser }).toEqual({ ofRoot: false, ofUser: true });
  });

  it('reads a file that a configuration names only if the user could', () => {
    expect(layoutOf('home').readText(at('etc/public'))).toBe('etc/public');
    expect(() => layoutOf('home').read(`${at('home')}/../etc/private`)).toThrow('may not read');
  });
});
