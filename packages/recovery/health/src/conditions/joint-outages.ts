// Joins the outages of programs that call each other and fail together. A trace may take longer than the first page, above all on a
// busy host, and each link of the chain would then be paged by itself. Pure.
import type { Millis } from '@reknit/base';
import { isSpecific } from '@reknit/diagnosis';
import { calleesOf } from './changes.js';
import { causeChain, type HealthCondition } from './condition.js';

/** The probes of a chain notice one failure within this time, even if each has to wait for its timeout. */
export const TOGETHER_MS: Millis = 30_000;
/** Without a probe, a caller fails only when its next client comes. */
const NEXT_CLIENT_MS: Millis = 120_000;

const isDown = ({ kind, outage, failsClients, expected }: HealthCondition): boolean =>
  kind === 'component' && (outage ?? failsClients) === true && !expected;

/** True if the one calls the other, directly or not, and both went down at about the same time. A circle has no caller. */
export function failsWith(caller: HealthCondition, callee: HealthCondition, all: readonly HealthCondition[]): boolean {
  if (!isDown(caller) || !isDown(callee) || caller.since === undefined || callee.since === undefined) return false;
  const laterMs = caller.since - callee.since;
  if (laterMs < -TOGETHER_MS || laterMs > (caller.failsClients ? NEXT_CLIENT_MS : TOGETHER_MS)) return false;
  return calleesOf(caller.name, all).includes(callee.name) && !calleesOf(callee.name, all).includes(caller.name);
}

/** A callee explains the outage of a caller for which nothing better is known. */
export function withJointOutages(components: readonly HealthCondition[]): readonly HealthCondition[] {
  const down = components.filter(isDown);
  return components.map((condition) => {
    const { causedBy, calls, rootCause } = condition;
    if (causedBy !== undefined || calls === undefined || !isDown(condition)) return condition;
    const { change, blamed } = rootCause ?? {};
    if (change !== undefined || isSpecific(rootCause) || (blamed !== undefined && !condition.failsClients)) return condition;
    const callee = calleesOf(condition.name, components)
      .filter((name) => blamed === undefined || blamed.name === name)
      .flatMap((name) => down.filter((each) => each.name === name))
      .find((each) => failsWith(condition, each, components) && !causeChain(each, components).includes(condition));
    return callee === undefined ? condition : { ...condition, causedBy: callee.id };
  });
}
