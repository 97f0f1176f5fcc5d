// Fails PostgreSQL and Redis over, under a checker that writes to every instance.
import { createHash } from 'node:crypto';
import { Sites } from '../failover-sites.mjs';
import { choice, flag, listOf, number, UsageError, whole } from '../runner/options.mjs';

/** A frozen host escapes fencing, so only a synchronous replica keeps it from acknowledging. */
const ONLY_SYNCHRONOUS = ['freeze-host'];
/** The synchronous modes get no approval. */
const ONLY_ASYNCHRONOUS = ['stale-replicas'];
const FAULTS =
  `kill-database freeze-database kill-agent freeze-agent freeze-host lose-host fill-disk cut cut-outgoing cut-incoming
  cut-link brief replica stop-store power-loss second-fault stale-replicas switchover`.split(/\s+/);
const MODES = { postgres: ['sync', 'strict', 'async'], redis: ['async'] };
const STORES = ['etcd', 'members'];
const DISK_MEGABYTES = { faults: 4096, pgbench: 8192 };

export const isSeeded = true;

export const options = {
  jobs: whole('sites side by side; they take the modes and the stores in turn', { fallback: 1 }),
  database: choice('the database', Object.keys(MODES), { fallback: 'postgres' }),
  mode: listOf(choice('the modes, of which Redis has only the last', MODES.postgres)),
  store: listOf(choice('the stores', STORES), { fallback: STORES }),
  only: listOf(choice('the faults', FAULTS), { fallback: FAULTS }),
  lease: whole("the database's lease in seconds", { fallback: 10 }),
  withoutFencing: flag('run a copy of Reknit that does not fence; the checker must then object'),
  pgbench: number('instead of faults, saturate the cores with pgbench for this many minutes, and object to any failover'),
};

export const usage = {
  notes: `A round is one fault, and it runs ${FAULTS.length} by default. tests/failover/README.md describes them.
It fails if there are ever two writers, synchronous PostgreSQL loses a write, or a site does not recover.
It needs root, and Debian's postgresql, redis-server and etcd-server.`,
  examples: ['--database redis --rounds 120 --jobs 4', '--mode async --only cut --rounds 1 --without-fencing', '--pgbench 30'],
};

const faultsIn = (mode, faults) =>
  faults.filter((fault) => !(mode === 'async' ? ONLY_SYNCHRONOUS : ONLY_ASYNCHRONOUS).includes(fault));

/** A site takes every fault once, in an order of its own, before it repeats any. */
function faultOf({ name, mode, turn }, { only, seed }) {
  const all = faultsIn(mode, only);
  const rank = (fault) =>
    createHash('sha256')
      .update(`${seed} ${name} ${Math.floor(turn / all.length)} ${fault}`)
      .digest('hex');
  return all.toSorted((left, right) => rank(left).localeCompare(rank(right)))[turn % all.length];
}

/** A site that has objected keeps its logs, and a new one takes its place. */
async function runRound(values, lane, openSite) {
  const request = values.pgbench
    ? ['pgbench', values.pgbench]
    : ['round', { fault: faultOf(lane, values), seed: `${values.seed} ${lane.name} ${lane.turn}` }];
  lane.turn++;
  lane.site ??= await openSite(lane);
  const { site, name, mode } = lane;
  const report = await site.ask(...request).catch((error) => ({ line: 'failed', objections: [error.message], figures: {} }));
  if (report.objections.length > 0) {
    lane.site = undefined;
    await site.close('keep');
  }
  const { lost = 0, ...figures } = report.figures;
  return {
    line: `${name}  ${report.line}`,
    objections: report.objections.map((objection) => `${name}: ${objection}\n  logs: ${site.directory}`),
    figures: { ...figures, [`lost in ${mode}`]: lost },
  };
}

async function open(values, modes) {
  const { database, store: stores, lease, jobs } = values;
  const sites = await Sites.create();
  const program = await sites.bundleReknit(values.withoutFencing ? 'without fencing' : 'with fencing');
  const diskMegabytes = DISK_MEGABYTES[values.pgbench ? 'pgbench' : 'faults'];
  const openSite = ({ mode, store }) =>
    sites.open({ database, diskMegabytes, system: { program, mode, store, leaseMs: 1000 * lease, hasProxy: true } });
  const idle = Array.from({ length: jobs }, (_, at) => {
    const [mode, store] = [modes[at % modes.length], stores[at % stores.length]];
    return { name: `site ${at + 1} (${mode}, ${store})`, mode, store, turn: 0 };
  });
  return {
    round: () => {
      const lane = idle.shift();
      return runRound(values, lane, openSite).finally(() => idle.push(lane));
    },
    close: () => sites.close(),
  };
}

export function plan(values) {
  const { database, mode: modes = MODES[database], only, jobs, pgbench } = values;
  if (!modes.every((mode) => MODES[database].includes(mode))) throw new UsageError(`${database} has only the mode async.`);
  if (pgbench && database !== 'postgres') throw new UsageError('--pgbench needs --database postgres.');
  if (modes.slice(0, jobs).some((mode) => faultsIn(mode, only).length === 0))
    throw new UsageError(`--only ${only} needs --mode ${faultsIn('async', only).length === 0 ? 'sync or strict' : 'async'}.`);
  return { rounds: pgbench ? jobs : FAULTS.length, roundsMax: pgbench && jobs, jobs, open: () => open(values, modes) };
}
