// What a probe with a login finds in a real Redis.
import { execFileSync } from 'node:child_process';
import { rmSync } from 'node:fs';
import { join } from 'node:path';
import { expect, test } from 'vitest';
import { freePorts } from '../support/ports.js';
import { scratchDirectory } from '../support/scratch.js';
import { fileWith, PASSWORD, probeAt, serve } from '../support/unmanaged-servers.js';

test('a probe tells wrong settings, refused writes and a lost primary, and fails only without an answer', async () => {
  const [port, other] = await freePorts(2);
  const [directory, socket] = [scratchDirectory(), join(scratchDirectory(), 'socket')];
  const user = ['reknit', 'on', `>${PASSWORD}`, '+info', '+ping', '+client|list', '+slowlog|get'];
  const listen = ['--bind', '127.0.0.1', '--port', `${port}`, '--unixsocket', socket];
  const server = serve(['redis-server', ...listen, '--dir', directory, '--user', ...user]);
  const cli = (...words: string[]) => execFileSync('redis-cli', ['-s', socket, ...words], { encoding: 'utf8' });
  const probe = probeAt('redis', `127.0.0.1:${port}`);
  await probe.eventually().toBe('good');
  expect(await probe.ask({ address: socket })).toBe('good');
  expect(await probe.sessions()).toMatchObject([{ client: 'reknit from 127.0.0.1' }]);
  expect(await probe.ask({ password: fileWith('wrong-sesame') })).toMatch(
    /^good: its probe cannot log in as reknit \(WRONGPASS\)/,
  );
  cli('acl', 'setuser', 'blind', 'on', `>${PASSWORD}`);
  const rules = /lacks a privilege; add {2}(.*) {2}to its ACL/.exec(await probe.ask({ user: 'blind' }))?.[1];
  cli('acl', 'setuser', 'blind', ...rules!.split(' '));
  expect(await probe.ask({ user: 'blind' })).toBe('good');
  expect(await probe.ask({ tls: {} })).toMatch(/^good: /);
  expect(cli('info', 'persistence')).toContain('rdb_changes_since_last_save:0');

  cli('config', 'set', 'maxmemory', '1');
  expect(await probe.ask()).toMatch(/^good: it takes no writes, .*maxmemory/);
  cli('config', 'set', 'maxmemory', '0', 'min-replicas-to-write', '1');
  expect(await probe.ask()).toMatch(/^good: it takes no writes, .*replicas/);
  cli('config', 'set', 'min-replicas-to-write', '0');
  rmSync(directory, { recursive: true });
  cli('bgsave');
  await probe.eventually().toBe('good: it takes no writes, because it cannot save to its disk');
  cli('replicaof', '127.0.0.1', `${other}`);
  expect(await probe.ask()).toMatch(/^good: its replication does not run: it is not connected/);

  await server.stop();
  expect([await probe.ask(), await probe.ask({ address: socket })]).toEqual(['refused', 'refused']);
});
