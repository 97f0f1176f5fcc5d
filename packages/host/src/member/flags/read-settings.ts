// Turns the command line, the environment and the configuration file into settings. Contradictions are refused here, before
// anything is written or listened on.
import { parseDuration } from '@reknit/base';
import { MEMBER_DEFAULTS } from '@reknit/store';
import { FlagError, parseBoolean, parseInteger } from './flag-values.js';
import {
  countsBesideConfigFile,
  type Environment,
  Flags,
  type FlagWarning,
  flagsFromEnvironment,
  flagsFromWords,
  ignoredSetting,
} from './given-flags.js';
import { readNetworkSettings } from './network-settings.js';
import { readAuthSettings, readMoveToTls, readTlsSettings } from './security-settings.js';
import type { CompactionSettings, LogSettings, MemberSettings } from './settings.js';

const HOUR_MS = 3_600_000;
const WATCH_PROGRESS_INTERVAL_MIN = 100;
/** A request must fit into one frame between peers, with room to spare. */
const REQUEST_BYTES_MAX = 6 * 1024 * 1024;

/** The feature gates that work, each with the older flag that stands for it. */
const GATES: Readonly<Record<string, string>> = {
  InitialCorruptCheck: 'experimental-initial-corrupt-check',
  CompactHashCheck: 'experimental-compact-hash-check-enabled',
  StopGRPCServiceOnDefrag: 'experimental-stop-grpc-service-on-defrag',
};
const IGNORED_GATES: ReadonlyMap<string, string> = new Map([
  ['LeaseCheckpoint', 'a new leader learns the age of each lease from the voters'],
  ['LeaseCheckpointPersist', 'a new leader learns the age of each lease from the voters'],
  ['FastLeaseKeepAlive', 'a renewal never waits for entries to be applied'],
  ['PriorityRequest', 'writes are not limited by the number of unapplied entries'],
  ['SetMemberLocalAddr', 'the kernel chooses the local address of connections to peers'],
  ['TxnModeWriteWithSharedBuffer', 'the storage engine is LMDB'],
  ['AllBeta', 'no beta feature applies to Reknit'],
]);

export type MemberCommand =
  | { readonly kind: 'help' }
  | { readonly kind: 'version' }
  | { readonly kind: 'run'; readonly settings: MemberSettings; readonly warnings: readonly FlagWarning[] };

/** Rejects with FlagError. */
export async function readMemberCommand(words: readonly string[], environment: Environment): Promise<MemberCommand> {
  const warnings: FlagWarning[] = [];
  let sources = [flagsFromEnvironment(environment, warnings), flagsFromWords(words)];
  const last = (...spellings: string[]): string =>
    sources.flat().findLast((each) => spellings.includes(each.spelling))?.text ?? '';
  if (parseBoolean(last('help', 'h')) === true) return { kind: 'help' };
  if (parseBoolean(last('version')) === true) return { kind: 'version' };
  const configFile = last('config-file');
  if (configFile !== '') {
    // The YAML parser is loaded only when it is needed, because a member's start is part of every recovery.
    const { flagsFromConfigFile } = await import('./config-file.js');
    for (const { origin } of sources.flat().filter((each) => !countsBesideConfigFile(each)))
      warnings.push(ignoredSetting(origin, `--config-file replaces etcd's flags and variables; set it in ${configFile}`));
    sources = [flagsFromConfigFile(configFile, warnings), ...sources.map((source) => source.filter(countsBesideConfigFile))];
  }
  return { kind: 'run', settings: await readSettings(new Flags(sources, warnings), warnings), warnings };
}

/** Rejects with FlagError. */
export async function readSettings(flags: Flags, warnings: FlagWarning[]): Promise<MemberSettings> {
  const name = flags.text('name');
  const gates = readGates(flags, warnings);
  const limits = readLimits(flags, warnings);
  const network = readNetworkSettings(flags, warnings);
  const positive = (flag: string): number | undefined => (flags.number(flag) > 0 ? flags.number(flag) : undefined);
  const compactHashInterval = positive('compact-hash-check-time') ?? 60_000;
  return {
    name,
    dataDirectory: flags.text('data-dir') || `${name}.reknit`,
    directoryRecord: readDirectoryRecord(flags),
    limits,
    ...network,
    tls: readTlsSettings(flags, network),
    auth: readAuthSettings(flags, warnings),
    compaction: readCompaction(flags, warnings),
    quota: { bytes: positive('quota-backend-bytes') },
    corruptionChecks: {
      atStart: gates.has('InitialCorruptCheck'),
      interval: positive('corrupt-check-time'),
      compactHashInterval: gates.has('CompactHashCheck') ? compactHashInterval : undefined,
    },
    defragmentation: { stopsServing: gates.has('StopGRPCServiceOnDefrag') },
    rebuildReplicasAfter: readRebuildDelay(flags),
    placement: readPlacement(flags),
    copyBytesPerSecond: flags.number('copy-rate-bytes'),
    log: readLog(flags, warnings),
    moveToTls: readMoveToTls(flags),
    faultSwitches: flags.boolean('fault-switches'),
    variables: flags.variables,
    backup: await readBackup(flags),
  };
}

/** A member that a person starts on a copy inherits the container's variables, and must leave the record alone. */
function readDirectoryRecord(flags: Flags): MemberSettings['directoryRecord'] {
  const given = flags.text('directory-record');
  return flags.boolean('self-heal') ? (['write', 'follow'] as const).find((mode) => mode === given) : undefined;
}

async function readBackup(flags: Flags): Promise<MemberSettings['backup']> {
  const text = flags.text('continuous-backup').trim();
  if (text === '') return undefined;
  const { parseSection } = await import('@reknit/config/read');
  const parsed = parseSection('backup', text.startsWith('{') ? text : JSON.stringify(text), process.cwd());
  if (parsed.ok) return parsed.value;
  throw new FlagError(`invalid value for ${flags.origin('continuous-backup')}: ${parsed.problem}`);
}

function readLimits(flags: Flags, warnings: FlagWarning[]): MemberSettings['limits'] {
  const electionTimeout = flags.number('election-timeout');
  const heartbeatInterval = flags.number('heartbeat-interval');
  if (electionTimeout < 5 * heartbeatInterval) {
    throw new FlagError(
      `--election-timeout (${electionTimeout} ms) must be at least 5 × --heartbeat-interval (${heartbeatInterval} ms): raise one or lower the other`,
    );
  }
  const requestBytes = flags.number('max-request-bytes');
  if (requestBytes > REQUEST_BYTES_MAX) {
    const reason = `requests above ${REQUEST_BYTES_MAX} bytes are always refused`;
    warnings.push({ message: 'a setting was lowered', setting: flags.origin('max-request-bytes'), reason });
  }
  // As in etcd, 0 selects the default, and an interval that is too short is raised.
  const watchProgress = flags.number('watch-progress-notify-interval') || MEMBER_DEFAULTS.watchProgressInterval;
  return {
    electionTimeout,
    heartbeatInterval,
    snapshotCount: flags.number('snapshot-count') || MEMBER_DEFAULTS.snapshotCount,
    catchupEntries: flags.number('snapshot-catchup-entries'),
    requestBytesMax: Math.min(requestBytes, REQUEST_BYTES_MAX),
    transactionOperationsMax: flags.number('max-txn-ops'),
    watchProgressInterval: Math.max(watchProgress, WATCH_PROGRESS_INTERVAL_MIN),
  };
}

function readRebuildDelay(flags: Flags): number {
  const delay = flags.number('rebuild-replicas-after');
  if (delay >= 1000) return delay;
  throw new FlagError(`${flags.origin('rebuild-replicas-after')} would copy shards after every short stall: use 1s or more`);
}

function readPlacement(flags: Flags): MemberSettings['placement'] {
  const [weight, domain] = [flags.number('weight'), flags.text('failure-domain')];
  if (domain === '') return weight === 1 ? undefined : { weight };
  if (/^[a-z0-9][a-z0-9._-]{0,62}$/.test(domain)) return { weight, domain };
  const cure = 'use at most 63 lower-case letters, digits, dots, dashes and underscores, as in eu-west-1a';
  throw new FlagError(`invalid value ${JSON.stringify(domain)} for ${flags.origin('failure-domain')}: ${cure}`);
}

/** Returns the gates that are on. A gate in --feature-gates wins over its older flag, and that over `AllAlpha`. */
function readGates(flags: Flags, warnings: FlagWarning[]): ReadonlySet<string> {
  const origin = flags.origin('feature-gates');
  const given = new Map<string, boolean>();
  for (const item of flags.list('feature-gates')) {
    const [gate = '', text = ''] = item.split('=', 2).map((part) => part.trim());
    const value = parseBoolean(text);
    const reason = IGNORED_GATES.get(gate);
    if (value === undefined || !(Object.hasOwn(GATES, gate) || gate === 'AllAlpha' || reason !== undefined)) {
      const cure = `use NAME=true or NAME=false with ${Object.keys(GATES).join(', ')} or another gate of etcd 3.7`;
      throw new FlagError(`invalid value ${JSON.stringify(item)} for ${origin}: ${cure}`);
    }
    if (reason !== undefined && value) warnings.push(ignoredSetting(`${gate} in ${origin}`, reason));
    given.set(gate, value);
  }
  const isOn = ([gate, flag]: [string, string]): boolean =>
    given.get(gate) ?? (flags.boolean(flag) || (!flags.has(flag) && given.get('AllAlpha') === true));
  const on = Object.entries(GATES).filter(isOn);
  return new Set(on.map(([gate]) => gate));
}

function readCompaction(flags: Flags, warnings: FlagWarning[]): CompactionSettings | undefined {
  const text = flags.text('auto-compaction-retention') || '0';
  const count = parseInteger(text);
  const byRevision = flags.text('auto-compaction-mode') === 'revision';
  const origin = flags.origin('auto-compaction-retention');
  // A variable may be the default of an image or a chart, which cannot know the mode. etcd starts too, and never compacts.
  if (byRevision && count === undefined && origin.startsWith('variable ') && parseDuration(text) !== undefined)
    return void warnings.push(ignoredSetting(origin, 'the mode revision needs a number of revisions, so nothing is compacted'));
  const amount = byRevision ? count : count === undefined ? parseDuration(text) : count * HOUR_MS;
  if (amount === undefined || amount < 0) {
    const cure = byRevision
      ? 'the mode revision needs a number of revisions'
      : 'use a duration such as 30m, or a number of hours';
    throw new FlagError(`invalid value ${JSON.stringify(text)} for ${origin}: ${cure}`);
  }
  if (amount === 0) return undefined;
  return byRevision ? { mode: 'revision', revisions: amount } : { mode: 'periodic', retention: amount };
}

function readLog(flags: Flags, warnings: FlagWarning[]): LogSettings {
  const given = flags.list('log-outputs');
  if (given.includes('systemd/journal')) {
    const reason = 'the log goes to standard error, which systemd passes to the journal';
    warnings.push(ignoredSetting(`systemd/journal in ${flags.origin('log-outputs')}`, reason));
  }
  const outputs = given.map((output) => (output === 'default' || output === 'systemd/journal' ? 'stderr' : output));
  const level = flags.text('log-level');
  return {
    level: (level === 'panic' ? 'fatal' : level) as LogSettings['level'],
    format: flags.text('log-format') as LogSettings['format'],
    outputs: outputs.length === 0 ? ['stderr'] : [...new Set(outputs)],
  };
}
