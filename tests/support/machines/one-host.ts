// The three commands of docs/operating.md on the smallest fleet, for each way in which Reknit is distributed.
import { appendFileSync, readFileSync, statSync, symlinkSync } from 'node:fs';
import { expect, onTestFinished } from 'vitest';
import { deadLinksIn } from '../links.js';
import { Site } from './site.js';

export async function installOneHost(command: string): Promise<void> {
  const site = new Site();
  onTestFinished(() => site.close());
  await site.open('a');
  symlinkSync(command, site.fileOn('desk', '/usr/local/bin/reknit'));
  // This folder comes first in PATH. The real Node.js may be in /usr/local/bin, and the machine's systemctl needs it.
  symlinkSync('/bin/false', site.fileOn('a', '/usr/local/sbin/node'));
  appendFileSync(site.fileOn('a', '/etc/sudoers'), 'Defaults logfile=/var/log/commands, loglinelen=0\n');
  await site.type(`
    mkdir fleet; (umask 077; printf the-secret-of-this-fleet-is-plain-text > fleet/secret)
    reknit init --remote-commands --hosts a=10.0.0.1
    reknit install --user admin
    echo 'components: { nap: { driver: process, command: sleep 1d, verify: [{ soak: 100ms }] } }' >> fleet/reknit.yaml
    echo 'backup: { to: /srv/backup }' >> fleet/reknit.yaml
    reknit apply --fleet
    ssh a grep -x "'After=srv-backup.mount srv.mount'" /etc/reknit/reknit.service
    reknit history | grep 'nap added'
    ssh a "pgrep -fx 'sleep 1d'"
    ssh a cat /etc/reknit/reknit.yaml | cmp - fleet/reknit.yaml`);
  expect(JSON.parse(await site.type('reknit install --json'))).toMatchObject({ outcome: 'unchanged' });
  for (const file of ['secret', 'certs/key.pem'])
    expect(statSync(site.fileOn('a', `/etc/reknit/${file}`)).mode & 0o777).toBe(0o600);
  expect(deadLinksIn(site.fileOn('a', '/opt/reknit/docs'))).toEqual([]);
  const commands = readFileSync(site.fileOn('a', '/var/log/commands'), 'utf8');
  expect(commands).toContain('key.pem');
  expect(commands).not.toMatch(/the-secret-of|PRIVATE KEY/);
}
