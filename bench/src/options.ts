// This file parses the command line.
import { tmpdir } from 'node:os';
import { parseArgs } from 'node:util';
import type { ReknitName, SystemName } from './cluster/systems.js';
import { KINDS, type KillLoad, type Kind, SCALE_PARTS, type ScalePart, SHARDS_PARTS, type ShardsPart } from './report/results.js';

export interface Options {
  readonly suites: readonly Kind[];
  /** The systems to measure beside Reknit. By default each suite has its own. */
  readonly peers: readonly string[] | undefined;
  /** Reknit's protocols to measure. If it is empty, only the peers run. */
  readonly reknit: readonly ReknitName[];
  readonly rounds: number | undefined;
  readonly requests: number;
  readonly inFlight: readonly number[] | undefined;
  /** The rates of open loops. */
  readonly rates: readonly number[] | undefined;
  readonly loads: readonly KillLoad[];
  readonly perSecond: number | undefined;
  /** The numbers of keys for the suite `scale`. `loop` and `shards` take the first. */
  readonly keys: readonly number[] | undefined;
  readonly parts: readonly (ScalePart | ShardsPart)[] | undefined;
  /** The size of the data for the suites `snapshot` and `shards`. */
  readonly megabytes: number | undefined;
  /** The megabytes a second that each member may send when the suite `shards` rebuilds one. */
  readonly copyRate: number;
  /** A built checkout of another version, with which the suite `shards` compares `default`. */
  readonly baseline: string | undefined;
  readonly leases: number;
  readonly directory: string;
  /** Class path of another ZooKeeper than Debian's. */
  readonly zooKeeper: string | undefined;
  /** The folder to which Reknit's members write profiles when they exit. */
  readonly profiles: string | undefined;
  /** A quick run has fewer rounds and keys. */
  readonly quick: boolean;
  readonly docs: boolean;
}

export type Command =
  | { readonly kind: 'help' }
  | { readonly kind: 'measure'; readonly options: Options }
  | { readonly kind: 'report'; readonly files: readonly string[]; readonly docs: boolean }
  | { readonly kind: 'profile'; readonly files: readonly string[] };

export const USAGE: string = `npm run bench -- [SUITE…] [flags]           measures; all suites when none is named
npm run bench -- report [FILE…]                     prints results again; the newest of each suite when none is named
npm run bench -- report --docs [FILE…]              publishes results in bench/results and writes docs/bench.md
npm run bench -- profile FILE.cpuprofile…           where the time of a profile went

  put      writes, requests per second
  open     writes due at a constant rate
  range    linearizable reads
  kill     leader killed → first accepted write
  hang     leader stopped (SIGSTOP) → first accepted write
  start    one member, and three at once
  component  one instance killed → it answers again
  idle     processor time of members, and of their agent, with nothing to do
  agent    memory and processor time of supervision, beside pm2 if it is in PATH, and beside a bare loop of probes
  watch    events per second and latency
  lease    processor time of leases kept alive
  lock     handovers of a contended lock, with 10 and 100 waiters
  loop     pings of members that are kept busy
  scale    what grows with the data: loading, single operations, paging, compacting, catching up, large values, leases
  snapshot  save and restore, and the latency of puts meanwhile
  shards   sharded keyspaces on 3 to 9 members, beside three clusters of etcd
  failover  PostgreSQL and Redis beside Patroni and Sentinel: fault → clients write again; needs root
  drill    crash or hang of a member → detected, acted on, mitigated and repaired
  diagnosis  how many root causes of real faults are named; needs root and half an hour, and runs only when it is named

  --rounds N          rounds, kills of each system, or faults of each kind (default: each suite's own)
  --peers A,B         beside Reknit: etcd, etcd-tuned (heartbeat 10 ms, election 100 ms), reknit-tuned, zookeeper, h2load, or none
                      (default: each suite's own)
  --peers-only        not Reknit itself
  --protocol A,B      which of Reknit's run, beside each other: raft, paxos, zab, or all (default raft)
  --requests N        of each row (default 100000; one in flight: a twentieth; reads: four times, of N keys)
  --in-flight A,B     (default 1,100,1000 for puts, 100,1000 for reads)
  --rates A,B         puts due a second in the open loop (default 2000,5000,8000)
  --load idle,half    what else goes on when a leader is killed or hangs (default both)
  --rate N            puts per second that make half load (default: measured for each system)
  --keys A,B          of scale, which also takes a hundredth as many values of 100 KiB and a twentieth as many leases
                      (default 200000,1000000,10000000); the first also of loop (default 1000000) and of shards (100000)
  --parts A,B         of scale: ${SCALE_PARTS.join(', ')}; of shards: ${SHARDS_PARTS.join(', ')}
                      (default all, but above a million keys scale takes the first five)
  --megabytes N       of keys and values that are saved and restored (default 2000), or that shards lose with a member (1000)
  --copy-rate N       MB a second that each member may send when shards rebuilds a lost one (default 40)
  --baseline DIR      a built checkout of another version; shards compares the cost of a put in default with it
  --leases N          that are kept alive (default 10000)
  --zookeeper CP      class path of another ZooKeeper than Debian's
  --data DIR          where members keep their data (default: the directory for temporary files)
  --cpu-prof DIR      Reknit's members write a profile there when they end; the figures suffer
  --quick             fewer rounds and keys, leaders lost when idle only, and no ZooKeeper
  --docs              publishes what was measured in bench/results, docs/bench.md and the README, and keeps the rest;
                      not beside an etcd older than 3.7

  npm run bench -- put --rounds 3 --peers etcd
  npm run bench -- kill hang --rounds 10 --load idle
  npm run bench -- put kill --protocol all --peers none
  npm run bench -- scale --keys 200000 --parts operations,stream`;

/** Throws TypeError for what cannot be understood. */
export function readCommand(words: readonly string[]): Command {
  const { values, positionals } = parseArgs({
    args: [...words],
    allowPositionals: true,
    options: {
      rounds: { type: 'string' },
      'peers-only': { type: 'boolean', default: false },
      peers: { type: 'string' },
      protocol: { type: 'string', default: 'raft' },
      requests: { type: 'string', default: '100000' },
      'in-flight': { type: 'string' },
      rates: { type: 'string' },
      load: { type: 'string' },
      rate: { type: 'string' },
      keys: { type: 'string' },
      parts: { type: 'string' },
      megabytes: { type: 'string' },
      'copy-rate': { type: 'string', default: '40' },
      baseline: { type: 'string' },
      leases: { type: 'string', default: '10000' },
      data: { type: 'string', default: tmpdir() },
      'cpu-prof': { type: 'string' },
      zookeeper: { type: 'string' },
      docs: { type: 'boolean', default: false },
      quick: { type: 'boolean', default: false },
      help: { type: 'boolean', default: false },
    },
  });
  if (values.help) return { kind: 'help' };
  const [first, ...rest] = positionals;
  if (first === 'report') return { kind: 'report', files: rest, docs: values.docs };
  if (first === 'profile') return { kind: 'profile', files: rest };
  return {
    kind: 'measure',
    options: {
      suites:
        positionals.length === 0 ? KINDS.filter((kind) => kind !== 'diagnosis') : positionals.map((word) => oneOf(KINDS, word)),
      peers: values.peers
        ?.split(',')
        .filter((peer) => peer !== 'none')
        .map((peer) => oneOf(PEERS, peer)),
      reknit: values['peers-only'] ? [] : protocolsOf(values.protocol),
      rounds: values.rounds === undefined ? undefined : count(values.rounds),
      requests: count(values.requests),
      inFlight: values['in-flight']?.split(',').map(count),
      rates: values.rates?.split(',').map(count),
      loads: (values.load ?? (values.quick ? 'idle' : 'idle,half')).split(',').map((load) => oneOf(LOADS, load)),
      perSecond: values.rate === undefined ? undefined : count(values.rate),
      keys: values.keys?.split(',').map(count),
      parts: values.parts?.split(',').map((part) => oneOf(PARTS, part)),
      copyRate: count(values['copy-rate']),
      baseline: values.baseline,
      megabytes: values.megabytes === undefined ? undefined : count(values.megabytes),
      leases: count(values.leases),
      directory: values.data,
      zooKeeper: values.zookeeper,
      profiles: values['cpu-prof'],
      quick: values.quick,
      docs: values.docs,
    },
  };
}

const PARTS = [...SCALE_PARTS, ...SHARDS_PARTS];
const LOADS = ['idle', 'half'] as const;
const PEERS = ['etcd', 'etcd-tuned', 'reknit-tuned', 'zookeeper', 'h2load'] as const satisfies readonly (SystemName | 'h2load')[];

const REKNITS = { raft: 'reknit', paxos: 'reknit-paxos', zab: 'reknit-zab' } as const;
const PROTOCOLS = ['raft', 'paxos', 'zab'] as const;

const protocolsOf = (text: string): readonly ReknitName[] =>
  (text === 'all' ? PROTOCOLS : text.split(',').map((word) => oneOf(PROTOCOLS, word))).map((protocol) => REKNITS[protocol]);

function oneOf<T extends string>(known: readonly T[], word: string): T {
  const found = known.find((each) => each === word);
  if (found === undefined) throw new TypeError(`${word} is none of ${known.join(', ')}`);
  return found;
}

function count(text: string): number {
  const value = Number(text);
  if (!Number.isSafeInteger(value) || value < 1) throw new TypeError(`${text} is not a whole number above 0`);
  return value;
}
