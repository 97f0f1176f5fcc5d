// Finds the host on which a command runs, and sends it there.

import { say } from '@reknit/base/codes';
import { type HealthEvidence, isElsewhere } from '@reknit/health';
import { FRESH_MS, scheduledJobOf, subjectOfRuns } from '@reknit/model';
import { AgentError, detailOf } from '../agent-error.js';
import type { Peers } from '../remote/run-on-host.js';
import type { AgentParts, CommandEntry } from './entry.js';

export type Named = Partial<Record<'subject' | 'component' | 'id' | 'by', string>>;

/** Returns undefined if the command is for this host, or if no host that reports has what it names. */
export function otherHostOf({ runsOn }: CommandEntry, input: Named, parts: AgentParts): string | undefined {
  const { engine, specification, config, found: foundHere } = parts;
  const name = input.subject ?? input.component ?? input.id;
  if (runsOn === 'any-host' || name === undefined) return undefined;
  const stateHere = () => engine.status().subjects.find((each) => each.subject === name)?.state;
  const isHere = {
    'subject-host': () => (stateHere() ?? 'elsewhere') !== 'elsewhere',
    'component-host': () =>
      stateHere() !== undefined || [...specification.declaration.components, ...foundHere()].some((each) => each.name === name),
    'incident-host': () => engine.incidents().some((each) => each.id.startsWith(name)),
    'operation-host': () => name.endsWith(`@${config.gossip?.host}`),
  };
  if (isHere[runsOn]() || engine.schedules?.has(scheduledJobOf(name) ?? '')) return undefined;
  if (runsOn === 'operation-host') return name.split('@')[1];
  const hosts = engine.evidence()?.hosts ?? [];
  const found = hostsIn(hosts, name);
  return hosts.find((host) => host.isLocal !== true && (host.ageMs ?? Number.NaN) <= FRESH_MS && found.includes(host.name))?.name;
}

/** Sends a command that `dispatch` has checked. @throws AgentError */
export async function forward(
  host: string,
  kind: string,
  input: Named,
  { peerOf, config }: AgentParts & Peers,
): Promise<unknown> {
  try {
    return await peerOf(host).call(kind as never, { ...input, by: `${input.by}@${config.gossip?.host}` } as never);
  } catch (error) {
    throw new AgentError('refused', say('command.forwarded', { host, reason: detailOf(error) }));
  }
}

/** A host that has never reported is found by what the others say of the places. */
export function hostsIn(hosts: HealthEvidence['hosts'], target: string): readonly string[] {
  const all = hosts.flatMap(({ name, isLocal, report }) =>
    (report?.subjects ?? []).map((each) => ({ ...each, isLocal, host: isElsewhere(each) ? each.placedOn : name })),
  );
  // The last report of a lost host still claims what has moved since, so this host's own knowledge of a subject comes first.
  const current = all.filter(
    (each) => each.isLocal || !all.some((own) => own.isLocal && own.subject === each.subject && own.host),
  );
  const ofJob = hosts.filter(({ report }) =>
    report?.schedules?.some(({ component }) => [component, subjectOfRuns(component)].includes(target)),
  );
  if (ofJob.length > 0) return ofJob.map(({ name }) => name);
  const named = current.filter(({ subject, component }) => subject === target || component === target);
  // The id of an incident begins with its subject, and has two more parts.
  const ofIncident = current.filter(
    ({ subject }) => target.startsWith(`${subject}-`) && /^[a-z]\w*(-\w*)?$/.test(target.slice(subject.length + 1)),
  );
  return (named.length > 0 ? named : ofIncident).flatMap(({ host }) => host ?? []);
}
