// The demo where no agent can run: the members live in this process, and the demo itself starts the lost leader again.
import { type Summary, summarize } from '@reknit/drill';
import { CheckedLoad, type ClientFactory } from '@reknit/drill/load';
import type { ProtocolName } from '@reknit/host/embedded';
import { invalidError, OperationError, plural, poll, sleep } from '@reknit/operations/common';
import { createNodeClock, createNodeProcesses } from '@reknit/runtime/node';
import { type LocalCluster, startCluster } from '../embed/start-cluster.js';
import { EXIT } from '../exit-codes.js';
import { note } from '../output/events.js';
import { jsonLine } from '../output/json.js';
import type { Terminal } from '../output/terminal.js';
import { untilStopped } from '../stop-signal.js';
import { showSummary } from './summary.js';

interface EmbeddedDemo {
  readonly terminal: Terminal;
  readonly protocol: ProtocolName;
  readonly seconds: number;
  readonly data?: string;
  readonly once?: boolean;
  readonly json?: boolean;
  readonly verbose?: boolean;
  readonly createClient?: ClientFactory;
}

const STEP_WITHIN_MS = 40_000;
const POLL_EVERY_MS = 20;

/** Until the summary a signal ends the process as usual, because nothing would outlive it. @returns the exit code */
export async function runEmbeddedDemo(demo: EmbeddedDemo): Promise<number> {
  const { terminal, protocol } = demo;
  if (demo.data !== undefined) throw invalidError('without Linux the demo keeps its data in memory', 'leave --data out');
  terminal.line(`${terminal.paint.bold('reknit demo')}  three members under load lose their leader`);
  terminal.line();
  say(
    demo,
    `the agent runs only on Linux with /proc, so the members run ${protocol} inside this process, in memory, and there is no second act`,
  );
  await using cluster = await startCluster({ protocol });
  const summary = await loseLeader(cluster, demo);
  if (demo.json === true) jsonLine(summary);
  else showSummary(terminal, summary, undefined, demo.verbose === true ? 'full' : 'short');
  if (demo.once !== true) {
    const { ended } = untilStopped(() => 'nothing keeps running');
    terminal.line('  The cluster runs until Ctrl-C. Try this in another terminal:');
    terminal.line(`    ${terminal.paint.cyan(`npx reknit status --endpoints ${cluster.endpoints.join(',')}`)}`);
    await ended;
  }
  return summary.passed ? EXIT.ok : EXIT.failed;
}

async function loseLeader(cluster: LocalCluster, demo: EmbeddedDemo): Promise<Summary> {
  const { seconds, createClient } = demo;
  const clock = createNodeClock();
  const endpoints = cluster.endpoints.map((endpoint) => `http://${endpoint}`);
  const load = new CheckedLoad({ endpoints, clock, ...(createClient && { createClient }) });
  load.start();
  try {
    say(demo, `${plural(load.clients, 'client')} read and write; in ${seconds} s the leader will be stopped`);
    await sleep(seconds * 1000);
    const leader = await waitFor('leader', () => cluster.leader);
    const killed = { name: leader.name, process: createNodeProcesses().self, at: Date.now(), moment: clock.now() };
    await leader.kill();
    say(demo, `the leader, ${leader.name}, was stopped without warning`);
    say(demo, `${(await waitFor('new leader', () => cluster.leader)).name} is the new leader`);
    const firstAcceptedWriteMs = await waitFor('accepted write', () => load.firstAcknowledgedWriteAfter(killed.moment));
    await leader.start();
    say(demo, `the demo has started ${leader.name} again, and it serves clients`);
    await load.finish();
    return summarize({ killed, incident: undefined, hasAgent: false, verdict: load.judge(), firstAcceptedWriteMs });
  } catch (error) {
    await load.abandon();
    throw error;
  }
}

async function waitFor<Value>(what: string, find: () => Value | undefined): Promise<Value> {
  await poll(STEP_WITHIN_MS, () => find() !== undefined, POLL_EVERY_MS);
  const found = find();
  if (found !== undefined) return found;
  throw new OperationError(`there was no ${what} within ${STEP_WITHIN_MS / 1000} s`, 'try again when the machine is less busy');
}

function say({ json, terminal }: EmbeddedDemo, text: string): void {
  if (json === true) jsonLine({ kind: 'note', at: Date.now(), text });
  else note(terminal, text);
}
