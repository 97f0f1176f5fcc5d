// The texts that the record of a condition's incident keeps. Unlike a page they have all parts, in one paragraph.
import { codeAndValues, joined, type Said, say } from '@reknit/base/codes';
import { describeChain, sayRootCause } from '@reknit/model';
import { accountAlong } from '../account.js';
import { causeChain, describeHostLoss, type HealthCondition, isIdOfMachine, nounOf, sayState } from '../conditions/condition.js';
import type { Alarm } from '../conditions/evidence.js';

export function sayProblem(lead: HealthCondition, effects: readonly HealthCondition[], all: readonly HealthCondition[]): Said {
  const chain = causeChain(lead, all);
  const lost = [...new Set([...chain, ...effects])].filter(({ loss }) => loss !== undefined);
  const origin = chain.findLast(({ rootCause, loss }) => (rootCause ?? loss) !== undefined);
  const state = origin === undefined || origin === lead ? undefined : sayState(origin);
  const { rootCause } = accountAlong(lead, all);
  const found = origin === undefined ? rootCause : origin.rootCause;
  const cause = found && sayRootCause(found);
  const why = state && cause ? say('term.because', { state, cause }) : (state ?? cause);
  const own = { text: lead.reason, ...codeAndValues(lead) };
  const others = effects.filter((each) => each !== origin);
  return say('incident.condition', {
    state: sayState(lead),
    reason: why === undefined ? own : joined([why, own]),
    effects: others.length === 0 ? '' : say('term.also', { states: others.map(sayState) }),
    rest: `${describeChain(rootCause)}${describeLosses(lost)}`,
  });
}

export function describeEnd({ conditions: ids, isOutage }: Alarm, all: readonly HealthCondition[]): string {
  const lead = all.find(({ id }) => id === ids[0]);
  if (lead === undefined && isIdOfMachine(ids[0])) return `resolved: ${ids[0]} no longer needs attention`;
  if (lead === undefined) return `resolved: ${ids[0]} is no longer declared`;
  if (lead.code === 'component.unprobed') return `resolved: ${nounOf(lead)} is ${lead.reason}`;
  if (!isOutage && lead.code !== 'component.serving') return `resolved: ${nounOf(lead)} is healthy again`;
  const rest = lead.state === 'ok' ? '' : `, but is ${lead.state}: ${lead.reason}`;
  return `resolved: ${nounOf(lead)} serves again${rest}${describeLosses(all.filter(({ id }) => ids.includes(id)))}`;
}

const describeLosses = (hosts: readonly HealthCondition[]): string =>
  hosts
    .flatMap(({ name, loss }) =>
      loss === undefined ? [] : describeHostLoss(loss).map(([label, text]) => sentence(name, label, text)),
    )
    .join('');

const sentence = (host: string, label: string, text: string): string =>
  label === 'affected' ? `. Host ${host} ran ${text}` : `. ${label[0]?.toUpperCase()}${label.slice(1)}: ${text}`;
