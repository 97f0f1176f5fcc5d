// The demo's second act: a chain of services fails at its far end, and the repair waits for an approval.
import {
  askService,
  CALLERS,
  type Chain,
  type ChainSummary,
  FAR_END,
  type IncidentWatch,
  namesTheLeak,
  type ServiceAnswer,
  summarizeChain,
} from '@reknit/drill';
import { AgentError } from '@reknit/host/agent';
import { type Incident, isClosed } from '@reknit/model';
import { findAgent, type SupervisedCluster } from '@reknit/operations/cluster';
import { causeLines, labelledLines } from '../output/causes.js';
import type { Terminal } from '../output/terminal.js';
import { userName } from '../user-name.js';
import { ANSWER_WITHIN_SECONDS, askApproval, canAsk } from './ask-approval.js';

/** It ends a wait that would never end. A step usually takes a few seconds. */
const STEP_WITHIN_MS = 40_000;
/** The callers' diagnoses only complete the picture, so the act goes on without them. */
const CALLERS_WITHIN_MS = 5000;
/** The agent refuses an approval if the facts have changed, and then proposes a new plan. */
const APPROVALS_MAX = 5;
const NEW_PLAN_WITHIN_MS = 3000;

interface Stage {
  readonly chain: Chain;
  readonly cluster: SupervisedCluster;
  readonly incidents: IncidentWatch;
  readonly terminal: Terminal;
  /** Resolves when the user ends the demo. */
  readonly stopped: Promise<unknown>;
  readonly note: (text: string) => void;
}

export class SecondAct {
  readonly #stage: Stage;
  readonly #past: ReadonlySet<string>;

  constructor(stage: Stage) {
    this.#stage = stage;
    this.#past = stage.incidents.past;
  }

  async perform(): Promise<ChainSummary> {
    const { chain, incidents, note } = this.#stage;
    const before = await this.#pids();
    note('web calls api, and api calls db; db is in passive mode, so its repair needs an approval');
    await this.#askAsClient();
    note('the demo triggers a bug in db, and tells the agent nothing about it');
    await askService(chain.bugUrl);
    await this.#askAsClient();
    await this.#until(() => this.#isOver() || (this.#waitingPlan() !== undefined && namesTheLeak(this.#incidentOf(FAR_END))));
    await this.#until(() => CALLERS.every((name) => this.#incidentOf(name)?.plan !== undefined), CALLERS_WITHIN_MS);
    for (let tries = 0; tries < APPROVALS_MAX && this.#waitingPlan() !== undefined; tries++) if (await this.#decide()) break;
    await this.#until(() => this.#isOver());
    const incident = this.#incidentOf(FAR_END);
    if (incident?.phase.kind === 'resolved')
      await this.#until(() => !incidents.open.some(({ subject }) => CALLERS.includes(subject)));
    const answer = await this.#askAsClient();
    const after = await this.#pids();
    const restarted = [FAR_END, ...CALLERS].filter((name) => after.get(name) !== before.get(name));
    return summarizeChain({ incident, restarted, answer });
  }

  /** Approves or rejects the plan that waits. @returns false if the agent has not taken that */
  async #decide(): Promise<boolean> {
    const { cluster, terminal, incidents, stopped, note } = this.#stage;
    const incident = this.#incidentOf(FAR_END)!;
    const fingerprint = this.#waitingPlan()!;
    showProposal(terminal, incident);
    // Somebody may also answer in the dashboard, or with  reknit approve.
    const isOvertaken = (): boolean => this.#waitingPlan() !== fingerprint;
    const isAsked = canAsk(terminal);
    const reply = isAsked
      ? await this.#unlessStopped(askApproval(terminal, Promise.race([stopped, incidents.until(isOvertaken, STEP_WITHIN_MS)])))
      : 'none';
    if (isOvertaken()) return false;
    if (reply === 'none')
      note(
        `${isAsked ? `no answer within ${ANSWER_WITHIN_SECONDS} s` : 'there is no terminal to ask at'}, so the demo approves the plan`,
      );
    const by = reply === 'none' ? 'the demo' : userName();
    try {
      using agent = await findAgent(cluster.dataDir);
      if (reply === 'no') await agent?.reject(incident.id, { by, reason: 'declined in the demo' });
      else await agent?.approve(incident.id, { by, fingerprint });
      if (agent !== undefined) return true;
    } catch (error) {
      if (!(error instanceof AgentError)) throw error;
      note(error.message);
    }
    await this.#until(() => isOvertaken() && this.#waitingPlan() !== undefined, NEW_PLAN_WITHIN_MS);
    return false;
  }

  async #askAsClient(): Promise<ServiceAnswer> {
    const answer = await this.#unlessStopped(askService(this.#stage.chain.clientUrl));
    this.#stage.note(`a client asks web, and gets "${answer.text}"`);
    return answer;
  }

  #incidentOf(name: string): Incident | undefined {
    return this.#stage.incidents.all.findLast(
      ({ id, subject, phase }) => subject === name && !this.#past.has(id) && phase.kind !== 'expired',
    );
  }

  /** Returns the fingerprint of the plan that nobody has answered yet. */
  #waitingPlan(): string | undefined {
    const { phase, approval } = this.#incidentOf(FAR_END) ?? {};
    return phase?.kind === 'awaiting-approval' && approval?.fingerprint !== phase.fingerprint ? phase.fingerprint : undefined;
  }

  #isOver(): boolean {
    const incident = this.#incidentOf(FAR_END);
    return incident !== undefined && isClosed(incident);
  }

  async #pids(): Promise<ReadonlyMap<string, number | undefined>> {
    const { subjects } = await this.#stage.cluster.agentStatus();
    return new Map(subjects.map(({ subject, process }) => [subject, process?.pid]));
  }

  #until(holds: () => boolean, withinMs: number = STEP_WITHIN_MS): Promise<boolean> {
    return this.#unlessStopped(this.#stage.incidents.until(holds, withinMs));
  }

  /** Unwinds the act after Ctrl-C, so that it neither prints nor approves while everything stops. */
  #unlessStopped<Result>(work: Promise<Result>): Promise<Result> {
    return new Promise((resolve, reject) => {
      void this.#stage.stopped.then(() => reject(new Error('the demo was stopped')));
      work.then(resolve, reject);
    });
  }
}

function showProposal({ line, paint }: Terminal, { subject, rootCause, plan }: Incident): void {
  line();
  if (rootCause !== undefined) for (const text of causeLines(paint, `The root cause is in ${subject}`, rootCause)) line(text);
  if (plan === undefined) return;
  const steps = plan.steps.filter(({ skipped }) => skipped === undefined);
  const rows = steps.map(
    ({ text, rung }, at) => [at === 0 ? 'first' : rung === steps[at - 1]!.rung ? 'then' : 'if that fails', text] as const,
  );
  line(`  ${paint.bold('The plan waits for approval')}`);
  for (const text of labelledLines(paint, [...rows, ['affects', plan.blastRadius], ['may lose', plan.expectedLoss]])) line(text);
  line();
}
