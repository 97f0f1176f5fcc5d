// `reknit member …` and `reknit protocol switch`: they list and change the configuration of a cluster.

import type { ClusterConfiguration, ConfigurationChange, ConfiguredMember, ProtocolName } from '@reknit/client';
import { configuredSecret, findCluster } from '@reknit/operations/cluster';
import { invalidError, OperationError } from '@reknit/operations/common';
import {
  memberNamed,
  planSentence,
  type Reconfigured,
  type ReconfigureOptions,
  reconfigure,
  withClient,
} from '@reknit/operations/reconfigure';
import { recoverFromSurvivor, type SurvivorOptions } from '@reknit/operations/recover-from-survivor';
import { EXIT } from '../exit-codes.js';
import type { QueryOptions } from '../flag-values.js';
import { jsonDocument } from '../output/json.js';
import { printTable } from '../output/table.js';
import { createTerminal, stepPrinter, succeed, type Terminal, terminalFor } from '../output/terminal.js';
import type { Output } from '../schemas/outputs.js';

type ChangeCommandOptions = QueryOptions & Pick<ReconfigureOptions, 'timeout' | 'wait'>;

export interface AddOptions extends ChangeCommandOptions {
  readonly peerUrls: string;
  readonly learner?: boolean;
}

export async function memberList(options: QueryOptions): Promise<number> {
  return withClient(options, async (client) => {
    const configuration = await client.configuration.show();
    if (options.json === true) jsonDocument<'configuration'>({ format: 1, id: null, ...shown(configuration) });
    else showMembers(createTerminal(), configuration);
    return EXIT.ok;
  });
}

/** @param name is used only in the printed command, because the store learns the name from the new process */
export async function memberAdd(name: string | undefined, options: AddOptions): Promise<number> {
  const { learner = false } = options;
  const peerUrls = urlsOf(options.peerUrls);
  // The new process is not running yet. The command that starts it is printed from this response.
  return carryOut(
    { ...options, wait: false },
    () => ({ kind: 'add', peerUrls, learner }),
    (terminal, done) => {
      const added = newMember(done);
      succeed(terminal, `added ${learner ? 'a learner' : 'a member'}${added && `, ${added.id}`}`);
      if (!learner) terminal.line('  It votes once it has started and caught up. Until then it does not count for the quorum.');
      howToStart(terminal, done.after, { name, peerUrls, secretFile: secretOf(options) });
    },
  );
}

export async function memberPromote(member: string, options: ChangeCommandOptions): Promise<number> {
  return carryOut(
    options,
    (now) => ({ kind: 'promote', member: memberNamed(now, member).id }),
    (terminal, { after }) => {
      succeed(terminal, `${member} votes`);
      showMembers(terminal, after);
    },
  );
}

export async function memberRemove(member: string, options: ChangeCommandOptions): Promise<number> {
  return carryOut(
    options,
    (now) => ({ kind: 'remove', member: memberNamed(now, member).id }),
    (terminal, { after }) => {
      succeed(terminal, `${member} is removed: its process will exit, and its data directory cannot be used again`);
      showMembers(terminal, after);
    },
  );
}

export async function memberReplace(member: string, options: AddOptions): Promise<number> {
  const peerUrls = urlsOf(options.peerUrls);
  return carryOut(
    options,
    (now) => ({ kind: 'replace', member: memberNamed(now, member).id, peerUrls }),
    (terminal) => succeed(terminal, `${member} is replaced`),
    (terminal, now) => {
      terminal.line(`  announced: ${member} will be removed as soon as the new member has caught up`);
      howToStart(terminal, now, { peerUrls, secretFile: secretOf(options) });
    },
  );
}

export async function memberCancel(options: ChangeCommandOptions): Promise<number> {
  let what = '';
  return carryOut(
    options,
    ({ plan }) => {
      what = plan?.what ?? '';
      return plan === undefined ? { kind: 'cancel' } : { kind: 'cancel', plan: plan.id };
    },
    (terminal) => succeed(terminal, `cancelled: ${what}`),
  );
}

export async function memberRecover(survivor: string, options: QueryOptions & Omit<SurvivorOptions, 'onStep'>): Promise<number> {
  const terminal = terminalFor(options);
  const { outcome, configuration } = await recoverFromSurvivor(survivor, { ...options, onStep: stepPrinter(terminal) });
  if (options.json === true) jsonDocument<'configuration'>({ format: 1, id: null, ...shown(configuration) });
  if (outcome === 'planned') {
    terminal.line('  Nothing was changed. If the missing members are off, and not only unreachable, add  --confirm-off');
    return EXIT.usage;
  }
  showMembers(terminal, configuration);
  if (outcome === 'incomplete')
    throw new OperationError(
      `${survivor} continues, but not all members have joined it`,
      'start them with --self-heal and empty data directories; this command need not be repeated',
    );
  succeed(terminal, `the cluster continues with the data of ${survivor}`);
  terminal.line('  A shard of which it had no replica needs  reknit keyspace recover');
  return EXIT.ok;
}

/** @param announced says what the operator must do once the change has begun */
async function carryOut(
  options: ChangeCommandOptions,
  change: (now: ClusterConfiguration) => ConfigurationChange,
  tell: (terminal: Terminal, done: Reconfigured) => void,
  announced?: (terminal: Terminal, now: ClusterConfiguration) => void,
): Promise<number> {
  const terminal = terminalFor(options);
  const done = await reconfigure(change, {
    ...options,
    onStep: stepPrinter(terminal),
    onAnnounced: (now) => announced?.(terminal, now),
  });
  const { id, outcome, after } = done;
  if (options.json === true) jsonDocument<'configuration'>({ format: 1, id, ...shown(after) });
  if (outcome === 'overtaken')
    throw new OperationError('the change had no effect: it was cancelled or superseded', 'see  reknit member list');
  if (outcome === 'done') tell(terminal, done);
  else terminal.line(`  under way: ${planSentence(after.plan!)}; follow it with  reknit member list`);
  return EXIT.ok;
}

/** These are the fields that `--json` promises. None may be removed. */
const shown = ({
  epoch,
  protocol,
  members,
  plan,
  keyspaces,
}: ClusterConfiguration): Omit<Output<'configuration'>, 'format' | 'id'> => ({
  epoch,
  protocol,
  members,
  plan: plan ?? null,
  keyspaces,
});

const urlsOf = (list: string): readonly string[] => {
  const urls = list.split(',').map((url) => url.trim());
  const wrong = urls.find((url) => !/^https?:\/\/[^/]+:\d+\/?$/.test(url));
  if (wrong === undefined) return urls;
  throw invalidError(`--peer-urls holds ${JSON.stringify(wrong)}`, 'write http://HOST:PORT, several separated by commas');
};

const newMember = ({ before, after }: Reconfigured): ConfiguredMember | undefined =>
  after.members.find(({ id }) => !before.members.some((known) => known.id === id));

/** Returns the secret with which a member authenticates to its peers, if the cluster's directory is known. */
function secretOf({ endpoints }: QueryOptions): string | undefined {
  const { dataDir } = findCluster(endpoints);
  return dataDir === undefined ? undefined : configuredSecret(dataDir);
}

interface Newcomer {
  readonly name?: string | undefined;
  readonly peerUrls: readonly string[];
  readonly secretFile: string | undefined;
}

function howToStart(
  terminal: Terminal,
  { members }: ClusterConfiguration,
  { name = 'NAME', peerUrls, secretFile }: Newcomer,
): void {
  const others = members.flatMap((member) => (member.name === '' ? [] : member.peerUrls.map((url) => `${member.name}=${url}`)));
  const cluster = [...others, ...peerUrls.map((url) => `${name}=${url}`)].join(',');
  terminal.line('  If the others have a --failure-domain, it needs one too, or a shard may get two replicas on one machine.');
  terminal.line('  If it runs with --self-heal, it now joins by itself, and you need none of the following.');
  terminal.line('  Start it with an empty directory:');
  terminal.line(`    reknit node --name ${name} --data-dir DIR --initial-cluster-state existing --initial-cluster ${cluster} \\`);
  terminal.line(`      --listen-peer-urls ${peerUrls.join()} --initial-advertise-peer-urls ${peerUrls.join()} \\`);
  const secret = secretFile === undefined ? '' : ` --secret-file ${secretFile}`;
  terminal.line(`      --listen-client-urls http://127.0.0.1:PORT --advertise-client-urls http://127.0.0.1:PORT${secret}`);
  if (secretFile === undefined)
    terminal.line('  If the others were started with --secret-file or --initial-cluster-token, add the same');
  if (peerUrls.some((url) => url.startsWith('https:')))
    terminal.line('  For https, add  --peer-cert-file FILE --peer-key-file FILE --peer-trusted-ca-file FILE');
}

function showMembers(terminal: Terminal, { members, plan, protocol, epoch, keyspaces }: ClusterConfiguration): void {
  const { paint } = terminal;
  const rows = members.map(({ name, id, role, started, peerUrls }) => [
    paint.bold(name || '–'),
    id,
    role === 'voter' ? role : paint.yellow(role),
    started ? 'yes' : paint.yellow('no'),
    peerUrls.join(','),
    keyspaces.flatMap((keyspace) => (keyspace.leader === id ? [keyspace.name] : [])).join(', ') || '–',
  ]);
  printTable(terminal, ['member', 'id', 'role', 'started', 'peers', 'leads'], rows);
  terminal.line(`  ${protocol}, configuration ${epoch}`);
  if (plan === undefined) return;
  terminal.line(`  ${paint.yellow('under way')}  ${planSentence(plan)}`);
}

/** `reknit protocol switch`: another consensus protocol for a cluster that runs, without losing a write. */
export async function switchProtocol(protocol: ProtocolName, options: ChangeCommandOptions): Promise<number> {
  return carryOut(
    options,
    () => ({ kind: 'switch', protocol }),
    (terminal, { before, after }) => {
      const same = before.protocol === protocol;
      terminal.line(
        same
          ? `  ${protocol} already runs, configuration ${after.epoch}`
          : `  ${terminal.paint.green('✔')} ${before.protocol} → ${after.protocol}, configuration ${after.epoch}`,
      );
    },
  );
}
