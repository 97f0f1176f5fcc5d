import { join } from 'node:path';
import { expect, test } from 'vitest';
import { scratchDirectory } from '../../../tests/support/scratch.js';
import { Ssh } from '../src/install/ssh.js';

test('a failed login is named with its user and its configuration', async () => {
  const sshConfig = join(scratchDirectory(), 'missing');
  using ssh = new Ssh({ user: 'ubuntu', sshConfig }, undefined);
  await expect(ssh.connect({ name: 'a', address: '127.0.0.1' })).rejects.toThrow(`ssh -l ubuntu -F ${sshConfig} 127.0.0.1  work`);
});
