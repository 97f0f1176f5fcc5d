// The demo. In the first act a cluster under checked load loses its leader and heals, and then the recorded history is checked. Its
// parts are injected, so that tests can supply clients that return wrong answers and see the verdict fail. See also second-act.ts.

import { join, resolve } from 'node:path';
import { means } from '@reknit/base/codes';
import {
  CALLERS,
  type Chain,
  type ChainSummary,
  claim,
  declareChain,
  FAR_END,
  IncidentWatch,
  type Killed,
  kill,
  leaderName,
  prepareDirectory,
  processOf,
  type Summary,
  summarize,
} from '@reknit/drill';
import { CheckedLoad, type ClientFactory } from '@reknit/drill/load';
import type { EngineEvent } from '@reknit/engine';
import type { ProtocolName } from '@reknit/host/embedded';
import type { Incident } from '@reknit/model';
import {
  clusterIn,
  freeBlock,
  LAYOUT_DEFAULTS,
  livesOn,
  logInToDashboard,
  planLayout,
  SupervisedCluster,
} from '@reknit/operations/cluster';
import { formatCount, plural, sleep } from '@reknit/operations/common';
import { createNodeProcesses, supervisionObstacle } from '@reknit/runtime/node';
import { nodeRows, nodeTable } from '../commands/member-table.js';
import { EXIT } from '../exit-codes.js';
import { note, printEvent, tell } from '../output/events.js';
import { jsonLine } from '../output/json.js';
import { keepProgress, type Terminal, terminalFor } from '../output/terminal.js';
import { type StopSignal, untilStopped } from '../stop-signal.js';
import { userName } from '../user-name.js';
import { SecondAct } from './second-act.js';
import { printStep } from './short-story.js';
import { type Detail, showChainSummary, showSummary } from './summary.js';

export interface DemoOptions {
  readonly data?: string;
  /** The default is that of `up`. */
  readonly protocol?: ProtocolName;
  /** The seconds of load before the kill. */
  readonly seconds?: number;
  /** With 1 the chain of services is left out. The default is 2. */
  readonly acts?: number;
  /** Ends after the summary. */
  readonly once?: boolean;
  readonly json?: boolean;
  /** Prints the agent's events and every figure, instead of a line for each step. */
  readonly verbose?: boolean;
  /** How long the healed member must hold. Default: the agent's. */
  readonly soakMs?: number;
}

export interface DemoParts {
  readonly createClient?: ClientFactory;
  readonly terminal?: Terminal;
}

const DATA_DEFAULT = join('.reknit', 'demo');
const SECONDS_DEFAULT = 5;
/** Somebody at a terminal gets this long to read the summary of the first act. */
const READING_MS = 4000;
const RESOLVED_WITHIN_MS = 40_000;

export async function runDemo(options: DemoOptions = {}, parts: DemoParts = {}): Promise<number> {
  const json = options.json === true;
  const terminal = parts.terminal ?? terminalFor({ json });
  if (supervisionObstacle() !== undefined) {
    const { runEmbeddedDemo } = await import('./run-embedded-demo.js');
    const { seconds = SECONDS_DEFAULT, protocol = LAYOUT_DEFAULTS.protocol } = options;
    return await runEmbeddedDemo({ ...options, ...parts, seconds, protocol, terminal });
  }
  const dataDir = resolve(options.data ?? DATA_DEFAULT);
  const stop = untilStopped(() => livesOn(dataDir));
  const demo = await Demo.begin(dataDir, options, { terminal, stop, json, createClient: parts.createClient });
  try {
    return await runSteps(demo, options, stop);
  } finally {
    await settle(demo, stop);
  }
}

/** @returns the exit code */
async function runSteps(demo: Demo, { once = false }: DemoOptions, stop: StopSignal): Promise<number> {
  const summary = await Promise.race([demo.perform(), stop.ended.then(() => undefined)]);
  if (summary === undefined) return await endOf(stop, EXIT.failed);
  const code = summary.passed ? EXIT.ok : EXIT.failed;
  if (once) return code;
  await demo.invite();
  return await endOf(stop, code);
}

async function endOf({ ended }: StopSignal, code: number): Promise<number> {
  const end = await ended;
  if (end.kind === 'failed') throw end.error;
  return code;
}

async function settle(demo: Demo, stop: StopSignal): Promise<void> {
  const end = await Promise.race([stop.ended, undefined]);
  if (end === undefined || end.kind === 'signal') await demo.end();
  else demo.leave();
}

/** Three services fail at once, and all their events would bury the cause. That is shown with the plan, and `--json` has the rest. */
function isPartOfStory(event: EngineEvent, detail: Detail): boolean {
  const { subject = '', about } = event;
  const phase = about.kind === 'phase' ? about.phase : undefined;
  if (CALLERS.includes(subject))
    return phase === 'diagnosed' || phase === 'escalated' || (phase === 'resolved' && detail === 'full');
  if (subject.startsWith('component/') || (subject === FAR_END && phase === 'awaiting-approval')) return detail === 'full';
  return subject !== FAR_END || (about.kind !== 'decision' && !means(event, 'incident.root-cause'));
}

interface DemoContext {
  readonly terminal: Terminal;
  readonly stop: StopSignal;
  readonly json: boolean;
  readonly createClient: ClientFactory | undefined;
}

class Demo {
  readonly #scene: DemoContext;
  readonly #seconds: number;
  readonly #detail: Detail;
  readonly #incidents: IncidentWatch = new IncidentWatch();
  #cluster: SupervisedCluster | undefined;
  #chain: Chain | undefined;
  #invited = false;
  #isStopped = false;

  private constructor(scene: DemoContext, { seconds = SECONDS_DEFAULT, verbose }: DemoOptions) {
    this.#scene = scene;
    this.#seconds = seconds;
    this.#detail = verbose === true ? 'full' : 'short';
  }

  static async begin(dataDir: string, options: DemoOptions, scene: DemoContext): Promise<Demo> {
    const demo = new Demo(scene, options);
    const { terminal } = scene;
    terminal.line(`${terminal.paint.bold('reknit demo')}  act 1, active recovery: three members under load lose their leader`);
    terminal.line();
    await demo.#open(dataDir, options);
    return demo;
  }

  async perform(): Promise<Summary> {
    const first = await this.#loseLeader();
    const { terminal, json } = this.#scene;
    if (first.passed && this.#chain !== undefined && terminal.interactive && !json) await sleep(READING_MS);
    // A failure stays the last thing on the screen.
    const secondAct =
      first.passed && !this.#isStopped && this.#chain !== undefined ? await this.#breakChain(this.#chain) : undefined;
    const objections = [...first.objections, ...(secondAct?.objections ?? [])];
    const summary = { ...first, passed: objections.length === 0, objections, ...(secondAct && { secondAct }) };
    if (json) jsonLine<'demo'>(summary);
    return summary;
  }

  async #breakChain(chain: Chain): Promise<ChainSummary> {
    const { terminal, stop } = this.#scene;
    terminal.line();
    terminal.line(`${terminal.paint.bold('reknit demo')}  act 2, passive recovery: a chain of services fails at its far end`);
    terminal.line();
    const stage = {
      chain,
      cluster: this.#cluster!,
      incidents: this.#incidents,
      terminal,
      stopped: stop.ended,
      note: this.#note.bind(this),
    };
    const summary = await new SecondAct(stage).perform();
    showChainSummary(terminal, summary, this.#detail);
    return summary;
  }

  async #loseLeader(): Promise<Summary> {
    await this.#cluster!.ready();
    await this.#showMembers();
    const load = this.#startLoad();
    const endProgress = this.#showProgress(load);
    this.#note(`in ${this.#seconds} s the leader will be killed`);
    await sleep(this.#seconds * 1000);
    const killed = await this.#killLeader();
    const incident = await this.#incidents.closed(killed.process, RESOLVED_WITHIN_MS);
    await load.finish();
    endProgress();
    return this.#judge(load, killed, incident);
  }

  /** Suggests commands to try, with the current pid. */
  async invite(): Promise<void> {
    const { terminal, json } = this.#scene;
    this.#invited = true;
    if (json) return;
    const name = await leaderName(this.#cluster!);
    const { pid } = await processOf(this.#cluster!, name);
    const endpoints = this.#cluster!.endpoints.map((url) => url.replace('http://', '')).join(',');
    const { cyan } = terminal.paint;
    terminal.line();
    terminal.line('  The cluster is still running. Try these in another terminal:');
    terminal.line(`    ${cyan(`kill -9 ${pid}`)}    kills the leader, ${name}; watch the repair here`);
    terminal.line(`    ${cyan('npx reknit status')}    ${cyan('npx reknit incidents')}    ${cyan(`npx reknit why ${name}`)}`);
    terminal.line(`    ${cyan(`etcdctl --endpoints ${endpoints} put hello world`)}`);
    terminal.line(`    ${cyan('npx reknit lab')}    steps through a recovery in your browser`);
    await this.#showDashboard();
    terminal.line('  Ctrl-C stops everything.');
    terminal.line();
  }

  async end(): Promise<void> {
    const { terminal } = this.#scene;
    this.#isStopped = true;
    terminal.endProgress();
    if (this.#cluster === undefined) return;
    terminal.line();
    terminal.line('  Stopping the members…');
    await this.#cluster.stop('reknit demo');
    terminal.line('  Stopped.');
  }

  /** Cleans up when the cluster is already stopped or cannot be stopped. */
  leave(): void {
    this.#scene.terminal.endProgress();
    this.#cluster?.close();
  }

  async #open(directory: string, { soakMs, acts, protocol = LAYOUT_DEFAULTS.protocol }: DemoOptions): Promise<void> {
    const { stop } = this.#scene;
    const processes = createNodeProcesses();
    const dataDir = await prepareDirectory(directory, processes, (text) => this.#note(text));
    const { nodes, portStep, clientPort } = LAYOUT_DEFAULTS;
    const firstPort = await freeBlock(clientPort, nodes, portStep);
    const layout = planLayout({ ...LAYOUT_DEFAULTS, protocol, clientPort: firstPort }, 'demo');
    this.#note(`starting ${nodes} members that run ${protocol}; the data is in ${dataDir}`);
    const watcher = { ...stop.callbacks, onEvent: this.#hear.bind(this), onNote: this.#note.bind(this) };
    if (acts !== 1) this.#chain = await declareChain(dataDir);
    const settings = { soakMs, isDemo: true, faultSwitches: true, components: this.#chain?.components ?? [] };
    const { cluster } = await SupervisedCluster.open(dataDir, layout, settings, watcher);
    claim(dataDir, processes);
    this.#cluster = cluster;
  }

  #hear(event: EngineEvent): void {
    const { terminal, json } = this.#scene;
    this.#incidents.note(event);
    if (json) jsonLine<'demo'>({ kind: 'event', event });
    else if (this.#invited || isPartOfStory(event, this.#detail))
      (this.#detail === 'full' ? printEvent : printStep)(terminal, event);
    const ended = event.about.kind === 'phase' && event.about.phase === 'resolved';
    if (ended && this.#invited && this.#incidents.open.length === 0) void this.invite().catch(() => undefined);
  }

  #note(text: string): void {
    if (this.#scene.json) jsonLine<'demo'>({ kind: 'note', at: Date.now(), text });
    else note(this.#scene.terminal, text);
  }

  async #showMembers(): Promise<void> {
    const { terminal, json } = this.#scene;
    const [members, status] = await Promise.all([this.#cluster!.members(), this.#cluster!.agentStatus()]);
    const rows = nodeRows(this.#cluster!.layout, members, status);
    if (json) return jsonLine<'demo'>({ kind: 'ready', nodes: rows, dashboardUrl: status.dashboardUrl });
    terminal.line();
    if (this.#detail === 'full') for (const line of [...nodeTable(terminal.paint, rows, 'member'), '']) terminal.line(line);
    await this.#showDashboard();
    terminal.line();
  }

  /** Only a terminal gets the token, because other output may end in a log file. */
  async #showDashboard(): Promise<void> {
    const { line, paint } = this.#scene.terminal;
    const { dashboardUrl } = await this.#cluster!.agentStatus();
    if (dashboardUrl === undefined) return;
    if (!process.stdout.isTTY) return line(`  Dashboard:  ${paint.cyan(dashboardUrl)}    log in with  npx reknit dashboard`);
    const { link } = await logInToDashboard(clusterIn(this.#cluster!.dataDir), userName(), 'act');
    line(`  Dashboard:  ${paint.cyan(link)}`);
  }

  #startLoad(): CheckedLoad {
    const { createClient } = this.#scene;
    const { endpoints, runtime } = this.#cluster!;
    const load = new CheckedLoad({ endpoints, clock: runtime.clock, ...(createClient === undefined ? {} : { createClient }) });
    load.start();
    this.#note(`${plural(load.clients, 'client')} read and write at all ${endpoints.length} members; every answer is recorded`);
    return load;
  }

  /** @returns a function that ends the display */
  #showProgress(load: CheckedLoad): () => void {
    const began = performance.now();
    let last = { at: began, operations: 0 };
    return keepProgress(this.#scene.terminal, () => {
      const now = { at: performance.now(), operations: load.operations };
      const rate = ((now.operations - last.operations) / (now.at - last.at)) * 1000;
      last = now;
      const seconds = ((now.at - began) / 1000).toFixed(1);
      return `  ${seconds} s   ${plural(now.operations, 'operation')}   ${formatCount(Math.round(rate))} per second`;
    });
  }

  async #killLeader(): Promise<Killed> {
    const { terminal } = this.#scene;
    const name = await leaderName(this.#cluster!);
    const process = await processOf(this.#cluster!, name);
    const killed = kill(this.#cluster!, name, process);
    const text = `SIGKILL to pid ${process.pid}: the leader`;
    if (this.#scene.json) jsonLine<'demo'>({ kind: 'kill', at: killed.at, name, pid: process.pid });
    else tell(terminal, { at: killed.at, label: 'kill', colour: terminal.paint.magenta, subject: name, text });
    return killed;
  }

  #judge(load: CheckedLoad, killed: Killed, incident: Incident | undefined): Summary {
    this.#note(`the load has ended; checking ${plural(load.operations, 'operation')}`);
    const firstAcceptedWriteMs = load.firstAcknowledgedWriteAfter(killed.moment);
    const summary = summarize({ killed, incident, verdict: load.judge(), firstAcceptedWriteMs });
    if (!this.#scene.json) showSummary(this.#scene.terminal, summary, incident, this.#detail);
    return summary;
  }
}
