// Declares `reknit certs`. What it does is loaded when it runs.
import { isIP } from 'node:net';
import { invalidError } from '@reknit/operations/common';
import type { ReknitCommand } from '../command.js';
import { whole } from '../flag-values.js';

const HOST_NAME = /^(\*\.)?[a-z0-9_-]+(\.[a-z0-9_-]+)*$/i;
/** A client's name is also the name of its directory. 64 is the longest common name that X.509 allows. */
const CLIENT_NAME = /^\w[\w.@-]{0,63}$/;

const listOf =
  (flag: string, isValid: (item: string) => boolean, cure: string) =>
  (text: string): readonly string[] => {
    const items = text.split(',').map((item) => item.trim());
    const wrong = items.find((item) => !isValid(item));
    if (wrong !== undefined) throw invalidError(`${flag} holds ${JSON.stringify(wrong)}`, cure);
    return [...new Set(items)];
  };

const hosts = listOf(
  '--hosts',
  (host) => isIP(host) !== 0 || HOST_NAME.test(host),
  'list host names and IP addresses, without ports',
);
const clients = listOf('--clients', (name) => CLIENT_NAME.test(name), 'use names of letters, digits and . _ @ -');

const issuing = (command: ReknitCommand): ReknitCommand =>
  command
    .argument('[dir]', 'the directory for the certificates', 'certs')
    .option('--days <n>', 'how long the certificates are valid (default: 365)', whole('--days', 1, 3650))
    .json('certs');

export function addCerts(program: ReknitCommand): void {
  const certs = program
    .command('certs')
    .summary('Create, renew and show TLS certificates')
    .description(
      'Manages a private certificate authority. Copy DIR/member to each host and DIR/clients/NAME to that client. DIR/authority holds the signing key: do not copy it to the members.',
    )
    .examples('certs init --hosts 10.0.0.1,10.0.0.2,10.0.0.3', 'certs show');
  issuing(certs.command('init'))
    .summary('Create a certificate authority and certificates')
    .description('Creates the files that are missing in the directory, and never overwrites one. Run it again to add a client.')
    .option('--hosts <list>', 'the names and addresses of all members; loopback is always included', hosts)
    .option('--clients <list>', 'the names of clients, which are their user names (default: client)', clients)
    .examples('certs init --hosts a.example,10.0.0.1', 'certs init --clients root,app')
    .runs(async (dir, options) => (await import('./certs.js')).certsInit(dir, options));
  issuing(certs.command('renew'))
    .summary('Renew the certificates')
    .description(
      'Renews every certificate in the directory, keeping its key. Members and agents load the new files without a restart.',
    )
    .option('--hosts <list>', 'the names and addresses of all members (default: as before)', hosts)
    .examples('certs renew', 'certs renew /etc/reknit/certs --days 90 --hosts a,b,c,d')
    .runs(async (dir, options) => (await import('./certs.js')).certsRenew(dir, options));
  certs
    .command('show')
    .summary('Show the names, hosts and expiry dates of certificates')
    .description('Shows the certificates in a PEM file, or in all files below a directory. Exit code 1: one has expired.')
    .argument('[path]', 'a file or a directory', 'certs')
    .json('certs')
    .examples('certs show', 'certs show /etc/kubernetes/pki/etcd --json')
    .runs(async (path, options) => (await import('./certs.js')).certsShow(path, options));
}
