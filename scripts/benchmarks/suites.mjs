// Measures the figures of docs/bench.md, beside etcd and other peers.
import { tmpdir } from 'node:os';
import { measure } from '../../bench/dist/measure.js';
import { KINDS, SCALE_PARTS, SHARDS_PARTS } from '../../bench/dist/report/results.js';
import { SECTIONS } from '../../bench/dist/report/sections.js';
import { choice, flag, listOf, PROTOCOLS, requireKnown, text, whole } from '../runner/options.mjs';

const LOADS = ['idle', 'half'];
const REKNITS = { raft: 'reknit', paxos: 'reknit-paxos', zab: 'reknit-zab' };

export const options = {
  rounds: whole('rounds, kills of each system, or faults of each kind (default: by suite)'),
  quick: flag('use fewer rounds and keys, and lose leaders only when idle'),
  peers: listOf(choice('the systems beside Reknit (default: by suite)', ['etcd', 'etcd-tuned', 'reknit-tuned', 'none'])),
  peersOnly: flag('leave out Reknit itself'),
  protocol: listOf(choice("Reknit's protocols", PROTOCOLS), { fallback: ['raft'] }),
  requests: whole('requests of each row of put; range makes four times as many', { fallback: 100_000 }),
  inFlight: listOf(whole('requests in flight (default: 1,100,1000 for put, and 100,1000 for range)')),
  load: listOf(choice('the load while a leader is killed or hangs', LOADS)),
  rate: whole('the puts a second of half load (default: measured for each system)'),
  keys: listOf(whole('the sizes of scale (default: 200000,1000000,10000000); shards takes the first (default: 100000)')),
  parts: listOf(choice('the parts of scale and shards', [...SCALE_PARTS, ...SHARDS_PARTS])),
  megabytes: whole('the data of snapshot (default: 2000), and those that shards loses with a member (default: 1000)'),
  copyRate: whole('the MB a second that each member may send when shards rebuilds one', { fallback: 40 }),
  baseline: text('DIR', 'another built checkout, with which shards compares the cost of a put'),
  data: text('DIR', 'where members keep their data', { fallback: tmpdir() }),
  cpuProf: text('DIR', "where Reknit's members write a profile when they exit; the figures suffer"),
  docs: flag('publish the results in bench/results, docs/bench.md and the README'),
};

export const usage = {
  words: 'SUITE',
  notes: `${KINDS.map((kind) => `  ${kind.padEnd(10)} ${SECTIONS[kind].title}`).join('\n')}

Without a SUITE it runs all but diagnosis, monitors and outages, which take an hour. These and failover need root.`,
  examples: ['--quick', 'put kill --protocol raft,paxos,zab --peers none', 'scale --keys 200000 --parts operations,stream'],
};

export function run({ peers, peersOnly, protocol, load, rate, data, cpuProf, ...values }, suites) {
  requireKnown(suites, KINDS);
  // Only an exit lets the listeners stop the members and remove their data.
  process.on('SIGINT', () => process.exit(130)).on('SIGTERM', () => process.exit(143));
  return measure({
    ...values,
    suites: suites.length > 0 ? suites : KINDS.filter((kind) => !['diagnosis', 'monitors', 'outages'].includes(kind)),
    peers: peers?.filter((peer) => peer !== 'none'),
    reknit: peersOnly ? [] : protocol.map((name) => REKNITS[name]),
    loads: load ?? (values.quick ? ['idle'] : LOADS),
    perSecond: rate,
    directory: data,
    profiles: cpuProf,
  });
}
