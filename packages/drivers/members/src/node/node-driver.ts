// The driver for the store's own members: local processes that answer HTTP on their client port and prove their identity.
// They run in sessions of their own and outlive the agent that started them.
//
// "Ready" means that the process has proven its identity, not that it can serve. The verification checks whether the
// cluster has a leader and a majority.

import { acceptedSecrets, type ClusterSecret, type Millis, toHex } from '@reknit/base';
import type { ClockReading } from '@reknit/diagnosis';
import { goneWithin, LAUNCH_VARIABLE } from '@reknit/linux';
import {
  type Boot,
  type Check,
  type Driver,
  type DriverAbilities,
  type FenceOutcome,
  type Probe,
  type ShardLayout,
  type StopOutcome,
  shardLossWithout,
  shardRiskWithout,
} from '@reknit/model';
import { DEFAULT_POLICY } from '@reknit/repair';
import type { ProcessIdentity, Runtime } from '@reknit/runtime';
import { clientsOf, type MemberAddress } from './clients.js';
import { ClusterFacts } from './cluster-facts.js';
import { explainExit, readExitMark, readLastWords } from './exit-files.js';
import { CHALLENGE_BYTES, verifiedBoot } from './handshake.js';
import type { HttpOutcome } from './http-get.js';
import { NodeActions } from './node-actions.js';
import { replaceLostMember } from './node-move.js';
import { createNodePlatform, type NodePlatform } from './node-platform.js';
import { NodeSignals, type VitalsSource } from './node-signals.js';
import { type NodeVitals, parseVitals } from './node-vitals.js';
import { proofRefusal, provingPlatform } from './proving-platform.js';
import { lackWithout } from './remaining-majority.js';
import { Removals } from './removals.js';
import { readShardLayout } from './sharded-store.js';
import { type LastResort, UnsafeRecovery } from './unsafe-recovery.js';
import { VitalsStream } from './vitals-stream.js';

export interface NodeSpec {
  readonly name: string;
  readonly command: string;
  readonly args: readonly string[];
  readonly env?: Readonly<Record<string, string>>;
  /** The URL as `http://host:port`. */
  readonly clientUrl: string;
  readonly dataDir: string;
  readonly logFile: string;
  /** It runs on one of these hosts at a time, initially the first. Without the list it runs on this machine only. */
  readonly hosts?: readonly string[];
  /** How long its host must be gone before another one takes its place. */
  readonly moveAfterMs?: Millis;
}

export interface NodeDriverOptions {
  readonly runtime: Runtime;
  readonly nodes: readonly NodeSpec[];
  readonly secret: ClusterSecret;
  /** The client URLs of the members that other agents supervise. */
  readonly otherUrls?: readonly string[];
  /** Lets the store continue after it has lost its majority for good. Without it the driver offers no unsafe recovery. */
  readonly lastResort?: LastResort;
  /** The clocks of other machines, as their agents report them. Comparing them reveals a wrong one. */
  readonly otherClocks?: () => readonly ClockReading[];
  /** The default is the real machine. */
  readonly platform?: NodePlatform;
}

/** A member declares no metrics and no verification of its own, because its data are checked instead. */
const CHECKS: ReadonlySet<Check> = new Set<Check>(['identity', 'probe', 'canary', 'lag', 'redundancy', 'hash', 'soak']);
/** This route answers from local state only, so that a healthy follower still answers while its leader is silent. */
const VITALS = '/reknit/vitals';
const ROOM_ASK_MS: Millis = 500;
/** A shard without a majority answers after an election time-out. */
const SHARDS_ASK_MS: Millis = 4000;
/** A killed process that still exists after this time is stuck in the kernel, which needs a human. */
const KILL_GRACE_MS: Millis = 5000;

type NodeDriver = Driver &
  Pick<DriverAbilities, 'findLaunched' | 'identifyAt' | 'exitMark' | 'retired' | 'lastWords' | 'effort' | 'look' | 'follow'> & {
    /** The sharded keyspaces that its members have named in their last answers. */
    keyspaces(): readonly string[];
    /** Follows a change of the fleet's hosts. Its own nodes keep their names and URLs. */
    changeMembers(nodes: readonly NodeSpec[], otherUrls: readonly string[]): void;
  };

export function createNodeDriver(options: NodeDriverOptions): NodeDriver {
  const {
    runtime,
    nodes,
    secret,
    otherUrls = [],
    lastResort,
    otherClocks,
    platform = provingPlatform(createNodePlatform(), secret),
  } = options;
  const tlsFailures = new Map<string, string | undefined>();
  const refusing = new Set<string>();
  const who = (spec: MemberAddress, timeoutMs: Millis): Promise<Boot | undefined> => identify(platform, spec, secret, timeoutMs);
  const specs = new Map(nodes.map((node) => [node.name, node]));
  const specOf = (subject: string): NodeSpec => {
    const spec = specs.get(subject);
    if (spec === undefined) throw new Error(`no node "${subject}" is configured here`);
    return spec;
  };
  const lines = new Map(nodes.map(({ name, clientUrl }) => [name, platform.line(`${clientUrl}${VITALS}`)]));
  const signs = new NodeSignals({ clock: runtime.clock, instruments: platform, otherClocks });
  const noteRefusal = (subject: string): void => {
    const refusal = removals.alarmOf(specOf(subject)) ?? explainExit(runtime.disk, specOf(subject));
    if (refusal !== undefined) signs.ended(subject, refusal);
  };
  const { disk } = runtime;
  const namedByUrl = (clientUrl: string): MemberAddress => ({ name: clientUrl, clientUrl });
  // All parts of the driver share this list, and read it at each use.
  const members = [...nodes, ...otherUrls.map(namedByUrl)];
  const unsafeRecovery =
    lastResort === undefined ? undefined : new UnsafeRecovery({ disk, ask: platform.ask, resort: lastResort, members });
  const isGone = (process: ProcessIdentity | undefined): boolean =>
    process === undefined || runtime.processes.state(process) === 'gone';
  const { transport, tls } = platform;
  const withClient = clientsOf(members, { ...(transport && { transport }), tls, secret: platform.secret });
  const removals = new Removals({ runtime, withClient, runs: async (node) => (await who(node, ROOM_ASK_MS)) !== undefined });
  const clusterFacts = new ClusterFacts({
    clock: runtime.clock,
    members,
    line: (url) => platform.line(url),
    withClient,
  });
  const { locks } = clusterFacts;
  const keyspacesOf = new Map<string, readonly string[]>();
  const keyspaces = (): readonly string[] => [...new Set([...keyspacesOf.values()].flat())].sort();
  const streams = new Map<string, VitalsStream>();
  const noteVitals = (subject: string, said: NodeVitals, askedAt: Millis, source: VitalsSource): void => {
    signs.note(subject, said, askedAt, source);
    clusterFacts.note(subject, said);
    keyspacesOf.set(subject, said.keyspaces ?? []);
  };
  const acts = new NodeActions({
    disk,
    wall: () => runtime.clock.wall(),
    members,
    isGone,
    withClient,
    locks,
    unsafeRecovery,
    keyspaces,
    lacksDiskSpace: (member) => signs.lacksDiskSpace(member),
  });
  const layout = (): Promise<ShardLayout> =>
    withClient('default', (client) => readShardLayout(client, { timeoutMs: SHARDS_ASK_MS }));
  return {
    keyspaces,
    changeMembers: (own, others) => {
      for (const node of own) specs.set(node.name, node);
      members.splice(0, members.length, ...own, ...others.map(namedByUrl));
    },
    subjects: [...specs.keys()],
    endpoint: (subject) => specOf(subject).clientUrl,
    state: (process) => runtime.processes.state(process),
    start: (subject, token, onEnd) => {
      const { command, args, env, logFile, dataDir } = specOf(subject);
      signs.forget(subject);
      clusterFacts.forget(subject);
      return runtime.processes.spawn(
        { command, args: [...args, ...acts.joining(dataDir)], env: { ...env, [LAUNCH_VARIABLE]: token }, logFile },
        ({ code, signal }) => {
          noteRefusal(subject);
          const exit = { ...(code === undefined ? {} : { code }), ...(signal === undefined ? {} : { signal }) };
          onEnd({ exit, source: 'kernel exit notice' });
        },
      );
    },
    watch: (subject, process, onEnd) =>
      runtime.processes.watch(process, () => {
        noteRefusal(subject);
        onEnd({ exit: undefined, source: 'kernel exit notice' });
      }),
    findLaunched: (_subject, token) => {
      const pid = platform.findPidByLaunch(token);
      return pid === undefined ? undefined : livingIdentity(runtime, pid);
    },
    identify: (subject, timeoutMs) => who(specOf(subject), timeoutMs),
    identifyAt: (subject, endpoint, timeoutMs) => who({ name: subject, clientUrl: endpoint }, timeoutMs),
    probe: async (subject, timeoutMs) => {
      const { dataDir } = specOf(subject);
      const askedAt = runtime.clock.now();
      signs.lookAtDisk(subject, dataDir);
      const outcome = await lines.get(subject)!.get(timeoutMs);
      const said = outcome.kind === 'answered' ? parseVitals(outcome.body) : undefined;
      if (said !== undefined) noteVitals(subject, said, askedAt, 'probe');
      if (said?.streams === true) streams.get(subject)?.openIfDue();
      const tlsFailure = outcome.kind === 'silent' ? outcome.tlsFailure : undefined;
      if (tlsFailure !== undefined && tlsFailure !== tlsFailures.get(subject))
        runtime.log.log('error', 'TLS to a member fails; it runs, but its state cannot be read', { subject, error: tlsFailure });
      tlsFailures.set(subject, tlsFailure);
      const refusal = proofRefusal(outcome);
      if (refusal !== undefined && !refusing.has(subject))
        runtime.log.log('error', 'a member refuses the cluster secret; it runs, but its state cannot be read', {
          subject,
          error: refusal,
        });
      if (refusal === undefined) refusing.delete(subject);
      else refusing.add(subject);
      return probeOf(outcome, said);
    },
    follow: (subject, everyMs, onReport) => {
      if (platform.stream === undefined) return undefined;
      const stream = new VitalsStream({
        clock: runtime.clock,
        everyMs,
        connect: (handlers) => platform.stream!(`${specOf(subject).clientUrl}${VITALS}?everyMs=${everyMs}`, handlers),
        onVitals: (said, askedAt) => {
          signs.lookAtDisk(subject, specOf(subject).dataDir);
          noteVitals(subject, said, askedAt, 'report');
          onReport({ connect: 'accepted', health: 'good', vitals: said.vitals });
        },
      });
      streams.set(subject, stream);
      return () => {
        streams.delete(subject);
        stream.close();
      };
    },
    actions: () => acts.actions(),
    act: (subject, action, order) => acts.act(specOf(subject), action, order),
    settle: (subject, order) => replaceLostMember(disk, withClient, specOf(subject), order),
    lackWithout: async (subject) => {
      const lack =
        members.length === nodes.length
          ? undefined
          : await withClient('default', (client) => lackWithout(client, specOf(subject)));
      return lack ?? (members.length === 1 || keyspaces().length === 0 ? undefined : shardRiskWithout(await layout(), subject));
    },
    lossWithout: async (subject) => (members.length > 1 ? shardLossWithout(await layout(), subject) : undefined),
    // Two voters on one machine would be lost together.
    roomFor: async (subject) => {
      const others = nodes.filter(({ name }) => name !== subject);
      const boots = await Promise.all(others.map((other) => who(other, ROOM_ASK_MS)));
      const lives = others.find((_, at) => boots[at] !== undefined);
      return lives === undefined ? undefined : `${lives.name} runs here already`;
    },
    policy: (subject) => {
      const { hosts, moveAfterMs } = specOf(subject);
      const patience = moveAfterMs === undefined ? {} : { moveAfterMs };
      return hosts === undefined ? undefined : { ...DEFAULT_POLICY, hosts, whenCutOff: 'run', ...patience };
    },
    foresee: (subject, action) => acts.foresee(specOf(subject), action),
    checks: () => CHECKS,
    signals: (subject) => signs.of(subject),
    inherited: (subject) => signs.inheritedBy(subject),
    surroundings: (subject) => clusterFacts.of(subject),
    exitMark: (subject) => readExitMark(runtime.disk, specOf(subject).dataDir),
    retired: (subject) => removals.whyRetired(specOf(subject)),
    lastWords: (subject) => readLastWords(runtime.disk, specOf(subject).logFile),
    effort: (process) => (runtime.processes.state(process) === 'gone' ? undefined : platform.readEffort(process.pid)),
    look: (process) => (runtime.processes.state(process) === 'gone' ? [] : platform.lookAt(process.pid)),
    fence: (_subject, process, withinMs) => fence(runtime, process, withinMs),
    stop: (_subject, process, graceMs) => stop(runtime, process, graceMs),
  };
}

function livingIdentity({ processes }: Runtime, pid: number): ProcessIdentity | undefined {
  const identity = processes.identify(pid);
  return identity === undefined || processes.state(identity) === 'gone' ? undefined : identity;
}

async function identify(
  { get, randomBytes }: NodePlatform,
  spec: MemberAddress,
  secret: ClusterSecret,
  timeoutMs: Millis,
): Promise<Boot | undefined> {
  const challenge = toHex(randomBytes(CHALLENGE_BYTES));
  const outcome = await get(`${spec.clientUrl}/reknit/identity?challenge=${challenge}`, timeoutMs);
  if (outcome.kind !== 'answered' || outcome.status !== 200) return undefined;
  const boots = acceptedSecrets(secret).map((accepted) => verifiedBoot(outcome.body, spec.name, challenge, accepted));
  return boots.find((boot) => boot !== undefined);
}

function probeOf(outcome: HttpOutcome, said: NodeVitals | undefined): Probe {
  switch (outcome.kind) {
    case 'answered':
      // A member that refuses the proof serves its clients, so it is not restarted for that.
      return {
        connect: 'accepted',
        health: outcome.status === 200 || proofRefusal(outcome) !== undefined ? 'good' : 'bad',
        ...(said && { vitals: said.vitals }),
      };
    case 'silent':
      // A member that got as far as the certificates is running, and a restart would only end the connections that still work.
      return { connect: 'accepted', health: outcome.tlsFailure === undefined ? 'silent' : 'good' };
    case 'refused':
      return { connect: 'refused', health: 'silent' };
    case 'no-answer':
      return { connect: 'no-answer', health: 'silent' };
  }
}

async function stop(runtime: Runtime, process: ProcessIdentity, graceMs: Millis): Promise<StopOutcome> {
  if (!runtime.processes.signal(process, 'SIGTERM')) return 'already-gone';
  if (await processGoneWithin(runtime, process, graceMs)) return 'terminated';
  runtime.processes.signal(process, 'SIGKILL');
  return (await processGoneWithin(runtime, process, KILL_GRACE_MS)) ? 'killed' : 'still-there';
}

/** SIGKILL reaches a stopped process too. */
async function fence(runtime: Runtime, process: ProcessIdentity, withinMs: Millis): Promise<FenceOutcome> {
  if (!runtime.processes.signal(process, 'SIGKILL')) return 'gone';
  return (await processGoneWithin(runtime, process, withinMs)) ? 'gone' : 'still-there';
}

const processGoneWithin = ({ clock, processes }: Runtime, process: ProcessIdentity, timeoutMs: Millis): Promise<boolean> =>
  goneWithin(clock, timeoutMs, () => processes.state(process) === 'gone');
