// What `restart`, `reload`, `repair` and `recreate` share: they give the agent an order, follow its incident, and tell what came of it.
import { type AgentConnection, checkCertificates } from '@reknit/host/agent';
import type { Incident } from '@reknit/recovery';
import { CliError } from '../cli-error.js';
import { readAgentConfig } from '../cluster/agent-config.js';
import { askAgent } from '../cluster/agent-request.js';
import { findCluster } from '../cluster/find-cluster.js';
import { IncidentFollower } from '../cluster/follow-incident.js';
import { isFailedAtOnce, type OrderKind, whyUnfulfilled } from '../cluster/order-outcome.js';
import { EXIT, type ExitCode } from '../exit-codes.js';
import type { QueryOptions } from '../flag-values.js';
import { jsonDocument } from '../output/json.js';
import { createTerminal, silentTerminal, type Terminal } from '../output/terminal.js';

export interface OrderOptions extends QueryOptions {
  /** Acts even if that costs the majority. */
  readonly force?: boolean;
  /** If false, the command ends as soon as the work has begun. The default is true. */
  readonly wait?: boolean;
}

interface Order {
  readonly kind: OrderKind;
  readonly target: string;
  readonly send: (agent: AgentConnection) => Promise<Incident>;
  readonly show: (terminal: Terminal, incident: Incident) => void;
}

export async function carryOutOrder({ kind, target, send, show }: Order, options: OrderOptions): Promise<ExitCode> {
  const { json = false, wait = true, force = false, endpoints } = options;
  const terminal = json ? silentTerminal() : createTerminal();
  const { incident, unfulfilled } = await askAgent(endpoints, target, async (agent) => {
    if (kind !== 'reload' && !force) await keepWorkingCertificate(agent, target, endpoints);
    const follower = wait ? await IncidentFollower.on(agent, terminal) : undefined;
    const begun = await send(agent);
    if (follower === undefined) return { incident: begun, unfulfilled: undefined };
    const ended = await follower.end(begun);
    const after = await stateOf(agent, target).catch(() => undefined);
    return { incident: ended, unfulfilled: whyUnfulfilled({ kind, begun, ended, after }) };
  });
  if (json) jsonDocument({ format: 1, incident });
  if (unfulfilled !== undefined) throw new CliError(`${target}: ${unfulfilled}`, `see  reknit incident ${incident.id}`);
  show(terminal, incident);
  return exitCodeAfter(kind, incident, wait);
}

export function exitCodeAfter(kind: OrderKind | 'approve', incident: Incident, waited: boolean): ExitCode {
  return (waited ? incident.phase.kind === 'resolved' : !isFailedAtOnce(kind, incident)) ? EXIT.ok : EXIT.failed;
}

const stateOf = async (agent: AgentConnection, target: string) =>
  (await agent.status()).subjects.find(({ subject }) => subject === target);

/** A running member has kept its working certificate, and its next process would have only the files. @throws CliError */
async function keepWorkingCertificate(agent: AgentConnection, target: string, endpoints: string | undefined): Promise<void> {
  const { dataDir } = findCluster(endpoints);
  const config = dataDir === undefined ? undefined : readAgentConfig(dataDir);
  if (config?.nodes.some(({ name }) => name === target) !== true) return;
  const problem = checkCertificates(config, Date.now())?.problems.find(({ kind }) => kind !== 'expiring');
  if (problem === undefined || (await stateOf(agent, target))?.state !== 'living') return;
  throw new CliError(`${target} is left running, because ${problem.text}`, 'correct that first, or add --force');
}
