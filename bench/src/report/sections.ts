// This table says how each kind of result is shown: in full on the terminal, and as one small table in docs/bench.md.
import {
  componentFigures,
  type Figure,
  idleFigures,
  lockFigures,
  outageFigures,
  rateFigures,
  snapshotFigures,
  startFigures,
  watchFigures,
} from './figures.js';
import { renderAgent } from './render-agent.js';
import { renderComponent } from './render-component.js';
import { renderDiagnosis } from './render-diagnosis.js';
import { renderDrill } from './render-drill.js';
import { renderFailover } from './render-failover.js';
import { renderIdle } from './render-idle.js';
import { renderKill } from './render-kill.js';
import { renderLock } from './render-lock.js';
import { renderMonitors } from './render-monitors.js';
import { renderOutages } from './render-outages.js';
import { renderScale } from './render-scale.js';
import { renderShards } from './render-shards.js';
import { renderSnapshot } from './render-snapshot.js';
import { renderStart } from './render-start.js';
import { renderThroughput } from './render-throughput.js';
import { renderWatch } from './render-watch.js';
import type { Kind, Results } from './results.js';

export interface Section<R> {
  readonly title: string;
  readonly how: string;
  /** The heading of the table's first column. */
  readonly unit?: string;
  /** Without them the page shows what `render` returns. */
  readonly figures?: (result: R) => readonly Figure[];
  readonly render: (result: R) => string;
}

export const SECTIONS: { readonly [K in Kind]: Section<Results[K]> } = {
  put: {
    title: 'How many writes are accepted?',
    how: 'Keys of 16 bytes and values of 256 bytes go to the leader, and every write is synced. A single writer waits for the syncs, and for about seven wake-ups of each member.',
    unit: 'per second',
    figures: rateFigures,
    render: renderThroughput,
  },
  range: {
    title: 'How many linearizable reads are answered?',
    how: "Single keys are read from the leader, out of 100,000. Reknit's cache of revisions has half a million slots, and helps less as they fill.",
    unit: 'per second',
    figures: rateFigures,
    render: renderThroughput,
  },
  kill: {
    title: 'How long do writes stop when the leader is killed?',
    how: 'The time runs from SIGKILL to the first accepted write. No agent helps.',
    unit: 'ms',
    figures: outageFigures,
    render: renderKill,
  },
  hang: {
    title: 'How long do writes stop when the leader hangs?',
    how: 'The leader gets SIGSTOP, so its sockets stay open. A tuned system has [shorter time-outs](operating.md#replace-a-hung-leader-sooner). The two tuned systems are level: either may win a run.',
    unit: 'ms',
    figures: outageFigures,
    render: renderKill,
  },
  start: {
    title: 'How long does a start take?',
    how: 'Members start with empty directories, and each must accept a write.',
    unit: 'ms',
    figures: startFigures,
    render: renderStart,
  },
  component: {
    title: 'How soon does a killed program answer again?',
    how: 'An agent supervises a minimal HTTP server.',
    unit: 'ms',
    figures: componentFigures,
    render: renderComponent,
  },
  idle: {
    title: 'What does an idle cluster cost?',
    how: "Reknit's members report to an agent. The rounds take 30 s each, and follow each other from a minute after the start. Then each round of a light load makes 20 puts and 20 gets a second for 20 s.",
    unit: 'cost',
    figures: idleFigures,
    render: renderIdle,
  },
  agent: {
    title: 'What does supervision cost?',
    how: [
      'The figures are sums over all processes that `reknit up -d` or pm2 leaves, without the programs, after at least a minute.',
      'The bare loop is Node.js making the same requests. The agent also reads the state of each process four times a second, and keeps its history.',
      'An adopted program is not its child, so it polls for the exit.',
    ].join('\n'),
    render: renderAgent,
  },
  watch: {
    title: 'How fast are watches?',
    how: 'Every watcher gets every put. Latency runs from when the put was due to its event.',
    unit: 'case',
    figures: watchFigures,
    render: renderWatch,
  },
  lock: {
    title: 'How fast does a lock change hands?',
    how: 'Each waiter is a `reknit/client` of its own, which releases the lock at once and queues again.',
    unit: 'handovers/s',
    figures: lockFigures,
    render: renderLock,
  },
  scale: {
    title: 'What does much data cost?',
    how: [
      'Less is better, and processor time is the sum over all members. There is one value of 100 KiB for every 100 keys.',
      '[The method](../bench/README.md#scale) describes the rows, and what bounds some of them.',
    ].join('\n'),
    render: renderScale,
  },
  snapshot: {
    title: 'How fast are snapshot and restore?',
    how: 'One member holds values of 1 kB. A restore counts until the first accepted write.',
    unit: 'case',
    figures: snapshotFigures,
    render: renderSnapshot,
  },
  shards: {
    title: 'What do shards cost, and what do more members bring?',
    how: [
      'Shards have three replicas. A column for etcd stands for three clusters of three members, with hashing in the client.',
      'One round is rough: idle shards add from 30 to 85 MB in different runs, and the p99 during a copy varies by a third.',
      'The rates are those of bursts, while the CPU rows include the flush that follows, so a lasting rate is lower.',
      'Expect no more than linear growth from more members. The copy rate limits each member, not their sum.',
      '[The method](../bench/README.md#shards) describes the rows, and what bounds them.',
    ].join('\n'),
    render: renderShards,
  },
  failover: {
    title: 'How long do writes stop when a database fails over?',
    how: [
      'Each figure is the longest pause between two acknowledged writes that were kept, with a write every 50 ms.',
      "PostgreSQL is synchronous. A ratio is Reknit's median divided by the peer's. [The method](../bench/README.md#failover) has the settings.",
    ].join('\n'),
    render: renderFailover,
  },
  drill: {
    title: 'How soon is a failed member detected and repaired?',
    how: [
      '`reknit drill` injects each fault into one of three members under checked load, without telling the agent.',
      'The times run from the fault until it is detected (MTTD), acted on (MTTA), mitigated (MTTM), and repaired, so that the member has caught up (MTTR).',
    ].join('\n'),
    render: renderDrill,
  },
  diagnosis: {
    title: 'How often is the right root cause named?',
    how: [
      'Real programs get real faults, whose causes are model-labelled. A decoy has evidence that points at a wrong cause.',
      '**Expect less than this table shows**, because the rules were improved with these faults.',
      'Of those that were written without sight of the rules, the first runs named 20 of 23 in one program, 7 of 12 along a chain,',
      'and 3 of 6 after a release, an edit or a migration. [The method](../bench/src/causes/README.md#blind-scores) has these scores.',
    ].join('\n'),
    render: renderDiagnosis,
  },
  monitors: {
    title: 'Which outages of a server does the watch page?',
    how: [
      'A server with nginx, an app, PostgreSQL, Redis, two containers and two timers gets one fault from a public report, under two requests a second.',
      "Three monitors see it: `reknit watch` without a file, Debian's Monit at its default cycle of two minutes, and `systemctl --failed` with `docker ps` every 10 s.",
      'Pages count for three minutes, and the causes are model-labelled.',
      'In the first run the rules had not seen these faults: Reknit noticed 24, 23 of them within a minute, and named the cause of 21. [The method](../bench/src/watch/README.md#scoring) has that score.',
    ].join('\n'),
    render: renderMonitors,
  },
  outages: {
    title: "Does a page tell more than the log's end?",
    how: [
      'A server with nginx, PHP-FPM, gunicorn, a worker, a timer, MariaDB, PostgreSQL and Redis gets one outage from a public report.',
      'Its programs are *declared* in a `reknit.yaml` with probes, or are units that are *watched* without a file. Reknit manages no database.',
      "The log's end is the last 20 lines of the failing service and of the root, for a reader who is told when and where to look.",
      'Pages count for two minutes, and the patterns are model-labelled. They were fixed without sight of the rules, so only the first run was blind.',
      '[The method](../bench/src/watch/README.md#held-out-outages) explains the rows.',
    ].join('\n'),
    render: renderOutages,
  },
};
