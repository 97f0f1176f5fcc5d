// Declares `reknit auth` and `reknit secret`. What they do is loaded when they run.

import { Option } from 'commander';
import type { ReknitCommand } from '../command.js';
import { again } from '../flag-values.js';
import type { OutputName } from '../schemas/outputs.js';

const withCluster = (command: ReknitCommand, schema: OutputName): ReknitCommand =>
  command
    .option('--endpoints <list>', 'member addresses: HOST:PORT,… (default: the cluster of the last "reknit up")')
    .option('--secret-file <file>', "the cluster's secret (default: the one in the data directory, or REKNIT_SECRET_FILE)")
    .locates()
    .json(schema);

const RESET_HELP = `
Examples:
  $ reknit auth reset --root-password-file - < new-password
  $ reknit auth reset --disable --endpoints 10.0.0.1:2379 --secret-file /etc/reknit/secret

Exit codes: 0 done, 1 refused, 2 wrong usage or no secret, 3 no quorum answers.`;

const ROTATE_HELP = `
Examples:
  $ reknit secret rotate
  $ reknit secret rotate --step add --endpoints 10.0.0.1:2379 --secret-file /etc/reknit/secret

Members without --secret-file derive their secret from the cluster token. To give them a real one, run
  printf %s 'reknit cluster secret of TOKEN' > FILE
on each host, restart one member at a time with --secret-file FILE, and rotate.

Exit codes: 0 done, 1 a member or agent is not ready for the step, 2 wrong usage or --step is needed.`;

function addUsers(auth: ReknitCommand): void {
  auth
    .command('enable')
    .summary('Enable authentication')
    .description(
      'Enables authentication, and adds the user root if it is missing. Clients without a user are refused from then on.',
    )
    .option('--root-password-file <file>', 'set the password of root to the first line of this file; - is standard input')
    .queries('auth')
    .examples('auth enable')
    .runs(async (options) => (await import('./users.js')).enable(options));
  auth
    .command('list')
    .summary('List the users and roles')
    .description('Lists the users with their roles, and the roles with their permissions.')
    .queries('users')
    .examples('auth list')
    .runs(async (options) => (await import('./users.js')).list(options));
  auth
    .command('user')
    .summary('Add, change or delete a user')
    .description(
      'Changes a user, and adds it if it is missing. Without a password it needs a certificate with its name. As in etcd, one that a client has added with the option no_password never gets a password.',
    )
    .argument('<name>', 'the name of the user')
    .option('--password-file <file>', 'set the password to the first line of this file; - is standard input')
    .option('--grant <role>', 'give it this role (repeatable)', again)
    .option('--revoke <role>', 'take this role away (repeatable)', again)
    .addOption(new Option('--delete', 'delete the user').conflicts(['passwordFile', 'grant', 'revoke']))
    .queries('auth')
    .examples('auth user app --password-file app.password --grant shop')
    .runs(async (name, options) => (await import('./users.js')).user(name, options));
  auth
    .command('role')
    .summary('Add, change or delete a role')
    .description('Changes a role, and adds it if it is missing. A permission replaces an earlier one for the same prefix.')
    .argument('<name>', 'the name of the role')
    .option('--read <prefix>', 'allow only reading the keys with this prefix (repeatable)', again)
    .option('--write <prefix>', 'allow only writing them (repeatable)', again)
    .option('--readwrite <prefix>', 'allow both (repeatable)', again)
    .option('--revoke <prefix>', 'remove the permission for this prefix or key (repeatable)', again)
    .addOption(new Option('--delete', 'delete the role').conflicts(['read', 'write', 'readwrite', 'revoke']))
    .queries('auth')
    .examples('auth role shop --readwrite shop/ --read settings/')
    .runs(async (name, options) => (await import('./users.js')).role(name, options));
}

export function addTrust(program: ReknitCommand): void {
  const auth = program
    .command('auth')
    .summary('Manage the users and roles of the store')
    .description("Manages who may use the store. With the cluster's secret it needs no password.")
    .examples('auth enable', 'auth list', 'auth reset --disable');
  addUsers(auth);
  withCluster(auth.command('reset'), 'auth')
    .summary('Set the root password, or disable authentication')
    .description(
      "Sets the root password, or disables authentication. It needs a quorum and the cluster's secret, but no password.",
    )
    .option('--root-password-file <file>', 'set the password of root to the first line of this file; - is standard input')
    .addOption(new Option('--disable', 'disable authentication; users and roles are kept').conflicts('rootPasswordFile'))
    .addHelpText('after', RESET_HELP)
    .runs(async (options) => (await import('./trust.js')).resetAuth(options));
  const secret = program
    .command('secret')
    .summary("Rotate the cluster's secret")
    .description('Manages the secret with which members, agents and this command authenticate each other.')
    .examples('secret rotate');
  withCluster(secret.command('rotate'), 'secret')
    .summary('Replace the secret without an outage')
    .description(
      'Replaces the secret while the cluster runs. Both secrets are valid meanwhile, and nothing restarts. For several hosts it prints the steps. After an interruption, run it again.',
    )
    .addOption(new Option('--step <step>', 'run one step of the rotation on this host').choices(['add', 'switch', 'finish']))
    .option('--force', 'continue even if a member does not answer; it needs the new file before its next start')
    .addHelpText('after', ROTATE_HELP)
    .runs(async (options) => (await import('./trust.js')).rotate(options));
}
