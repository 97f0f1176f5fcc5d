// `reknit pause`, `resume` and `mode`: how much the engine may do, of one component or of everything. A pause always has an end:
// one that is forgotten must not leave a cluster unhealed for good.
import { setTimeout } from 'node:timers/promises';
import type { AgentConnection, AgentStatus, ModeSetting, PauseScope } from '@reknit/host/agent';
import { askAgent, type ChangedRestraints, changeRestraints, readAgentConfig, siteOf } from '@reknit/operations/cluster';
import { invalidError } from '@reknit/operations/common';
import { EXIT } from '../exit-codes.js';
import type { QueryOptions } from '../flag-values.js';
import { jsonDocument } from '../output/json.js';
import { killSwitchSentence, restraintLines } from '../output/restraints.js';
import { createTerminal, terminalFor } from '../output/terminal.js';
import { userName } from '../user-name.js';

export const MODES = ['observe', 'passive', 'active', 'maintenance', 'declared'] as const;

/** Together these outlast an election in the store. */
const APPROVAL_LOOKS_MAX = 60;
const APPROVAL_LOOK_EVERY_MS = 250;

/** `for` is a duration in milliseconds. */
type Flags = QueryOptions & { readonly for?: number; readonly fleet?: boolean; readonly acceptLoss?: boolean };
type Change<Answer> = (agent: AgentConnection, scope: PauseScope) => Promise<Answer>;
type InForce = Pick<AgentStatus, 'pauses'> | Pick<AgentStatus, 'modes'>;

function configOf(flags: Flags) {
  const site = siteOf(flags.remote ?? flags.endpoints);
  return typeof site === 'string' ? readAgentConfig(site) : undefined;
}

const fleetOf = (flags: Flags) => configOf(flags)?.gossip;

const howToReachOthers = (flags: Flags): string =>
  flags.remote !== undefined || fleetOf(flags)?.remoteCommands === true ? 'use --fleet' : 'type it there too';

/** Lifting never fails for an instance that is elsewhere, because that is how one is released from a lost host. */
async function restrain<Answer>(kind: 'set' | 'lift', target: string | undefined, flags: Flags, change: Change<Answer>) {
  const changed = await changeRestraints(flags.remote ?? flags.endpoints, target, (agent, scope) =>
    change(agent, { ...scope, by: userName(flags) }),
  );
  const named = changed.status.subjects.filter(({ subject }) => changed.subjects.includes(subject));
  const away = named.filter(({ state }) => state === 'elsewhere');
  if (away.length === 0 || flags.fleet === true) return changed;
  const where = away.map(({ subject, reason = 'is elsewhere' }) => `${subject} ${reason}`).join(', ');
  const text = `this changes no pause or mode on other hosts, and ${where}; ${howToReachOthers(flags)}`;
  if (kind === 'set' && away.length === named.length && flags.host === undefined) return { ...changed, shortfall: text };
  createTerminal(process.stderr).line(`reknit: warning: ${text}`);
  return changed;
}

export async function pause(target: string | undefined, flags: Flags): Promise<number> {
  const { answer: pauses, shortfall } = await restrain('set', target, flags, (agent, scope) => agent.pause(flags.for!, scope));
  return show({ pauses }, 'Automatic repairs have resumed.', flags, shortfall);
}

export async function resume(target: string | undefined, flags: Flags): Promise<number> {
  const { acceptLoss } = flags;
  if (acceptLoss && target === undefined)
    throw invalidError('--accept-loss needs the instance that is to move', 'name it, as in  reknit resume db-1 --accept-loss');
  const lifted = await restrain('lift', target, flags, (agent, scope) => agent.resume({ ...scope, acceptLoss }));
  const { answer: pauses, shortfall, status } = lifted;
  const obstacle = whyNotResumed(status) ?? (await whyLeftWithFiles(lifted, flags));
  const isObserving = status.modes.some(({ mode }) => mode === 'observe' || mode === 'passive');
  const host = flags.host ?? fleetOf(flags)?.host;
  const here = host === undefined ? '' : ` on host ${host}`;
  const none =
    obstacle === undefined && !isObserving ? `Automatic repairs are on: nothing is paused${here}.` : `Nothing is paused${here}.`;
  // A pause on another host can still hold back the failover of a database.
  const isOneOfMany = host !== undefined && flags.fleet !== true && acceptLoss !== true;
  const others = isOneOfMany ? ` Other hosts keep their pauses; to end those, ${howToReachOthers(flags)}.` : '';
  return show({ pauses }, `${none}${others}`, flags, obstacle ?? shortfall);
}

/** Waits until the store has the approval, because the agent only writes it in its next round. */
async function whyLeftWithFiles({ status, subjects }: ChangedRestraints<unknown>, flags: Flags): Promise<string | undefined> {
  const heldIn = (now: AgentStatus): AgentStatus['subjects'] =>
    now.subjects.filter(
      ({ subject, coded }) => subjects.includes(subject) && coded?.heldBy?.some(({ code }) => code === 'restraint.keeps-files'),
    );
  let held = heldIn(status);
  for (let looks = 0; flags.acceptLoss && held.length > 0 && looks < APPROVAL_LOOKS_MAX; looks++) {
    await setTimeout(APPROVAL_LOOK_EVERY_MS);
    held = heldIn(await askAgent(flags.remote ?? flags.endpoints, undefined, (agent) => agent.status()));
  }
  for (const { subject } of heldIn(status).filter(({ subject }) => held.every((each) => each.subject !== subject)))
    terminalFor(flags).line(
      `  ${subject} may now start on another host, without its files. Follow it with  reknit why ${subject}`,
    );
  const [first] = held;
  if (first === undefined) return undefined;
  return flags.acceptLoss
    ? `the store has not recorded the approval for ${first.subject} yet; see  reknit status`
    : `${first.subject}: ${first.heldBy?.join('; ')}`;
}

export async function mode(name: ModeSetting['mode'], target: string | undefined, flags: Flags): Promise<number> {
  if (name === 'maintenance' && flags.for === undefined) throw invalidError('a maintenance needs a duration', 'add  --for 2h');
  if (name !== 'maintenance' && flags.for !== undefined)
    throw invalidError(`--for goes with maintenance, not with ${name}`, 'leave it out');
  const { answer: modes, shortfall } = await restrain(name === 'declared' ? 'lift' : 'set', target, flags, (agent, scope) =>
    agent.setMode({ ...scope, mode: name, ...(flags.for !== undefined && { until: Date.now() + flags.for }) }),
  );
  return show({ modes }, 'Every component is in the mode that is declared for it.', flags, shortfall);
}

/** The pause of one subject may have ended while something wider still holds it. */
export function whyNotResumed({
  pauses,
  modes,
  killSwitch,
}: Pick<AgentStatus, 'pauses' | 'modes' | 'killSwitch'>): string | undefined {
  const thrown = killSwitchSentence(killSwitch);
  if (thrown !== undefined) return `healing is not resumed: ${thrown}`;
  const held = [...pauses, ...modes.filter(({ mode }) => typeof mode === 'object')].find(({ subject }) => subject === undefined);
  return held && `healing is not resumed: ${held.by} has paused everything; end that with  reknit resume`;
}

/** Prints the shortfall, if there is one, on standard error. @returns the exit code */
function show(inForce: InForce, none: string, flags: Flags, shortfall: string | undefined): number {
  const { line, paint } = terminalFor(flags);
  const ofHost = flags.host === undefined ? '' : ` --host ${flags.host}`;
  const jobs = (configOf(flags)?.components ?? []).flatMap(({ name, schedule }) => (schedule === undefined ? [] : name));
  const lines = restraintLines(paint, inForce, jobs, flags.fleet === true ? ' --fleet' : ofHost);
  if (flags.json === true) jsonDocument<'pauses' | 'modes'>({ format: 1, ...inForce });
  for (const text of lines.length === 0 ? [`  ${none}`] : lines) line(text);
  if (shortfall === undefined) return EXIT.ok;
  createTerminal(process.stderr).line(`reknit: ${shortfall}`);
  return EXIT.failed;
}
