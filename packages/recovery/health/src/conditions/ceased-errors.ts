// A cause is remembered through restarts and slow examinations, so it may rest on an error that has given way to another. This puts
// the present one in its place, before `status`, `why`, the dashboard or a page reads it. Pure.
import { codeAndValues, say } from '@reknit/base/codes';
import { explanationOf, messageIn, nameOfError, templateOf } from '@reknit/diagnosis';
import { CURRENT_MS } from '@reknit/diagnosis/causes';
import { type BaseFact, namesIn, type RootCause } from '@reknit/model';
import type { Recorded } from '../account.js';
import type { HealthCondition } from './condition.js';

const messageOf = (line: string): string => templateOf(messageIn(line));

/** Returns the error that has taken the place of the one which the cause names. Any other cause has more evidence than a line. */
function successorIn({ rootCause: cause, facts = [] }: Recorded): BaseFact | undefined {
  if (cause?.name !== 'new-error' || cause.change !== undefined) return undefined;
  const line = cause.evidence.find(({ source }) => source === 'log');
  const errors = facts.filter(({ kind, quote }) => kind === 'error' && quote !== undefined);
  const old = line && errors.find(({ quote }) => quote?.map(messageOf).includes(messageOf(`${line.values?.line ?? line.text}`)));
  return old && errors.find(({ subject, at, isCalm }) => subject === old.subject && !isCalm && at - old.at > CURRENT_MS);
}

export const restsOnOldError = (account: Recorded): boolean => successorIn(account) !== undefined;

export function withPresentErrors(condition: HealthCondition, all: readonly HealthCondition[]): HealthCondition {
  const { rootCause: old, facts = [] } = condition;
  if (old === undefined) return condition;
  const root = all.find(
    (each) => each.id !== condition.id && each.kind === 'component' && each.name === old.chain?.at(-1)?.component,
  );
  // The root's own examinations see its log sooner than a trace, and keep more of it.
  const successor = successorIn({ rootCause: old, facts: [...(root?.facts ?? []), ...facts] });
  if (successor === undefined) return condition;
  const own = root?.rootCause !== undefined && !restsOnOldError(root) ? root.rootCause : causeOfError(successor, old);
  return { ...condition, rootCause: alongChain(own, old) };
}

function causeOfError({ quote: [line = ''] = [], frames = [] }: BaseFact, old: RootCause): RootCause {
  const place = /[^/\s]+:\d+/.exec(frames[0] ?? '')?.[0];
  const error = nameOfError({ headline: line, ...(place && { place }) });
  const explanation = explanationOf({ summary: say('cause.new-error.unknown', { error }), nextStep: say('fix.new-error') });
  return { ...old, ...explanation, confidence: 'likely', evidence: [{ source: 'log', text: line }] };
}

/** The way to the root stays, and so does whom the cause blames. */
function alongChain(own: RootCause, old: RootCause): RootCause {
  const { chain = [] } = old;
  const [last, instance] = [chain.at(-1), namesIn(chain).at(-1)];
  if (last === undefined || instance === undefined) return own;
  const cause = { text: own.summary, ...codeAndValues(own) };
  const step = { text: own.nextStep, ...own.coded?.nextStep };
  return {
    ...old,
    ...explanationOf({
      summary: say('cause.chain', { instance, cause }),
      nextStep: step.code?.startsWith('fix.chain.') ? step : say('fix.chain.there', { instance, step }),
    }),
    name: own.name,
    evidence: own.evidence,
    chain: [...chain.slice(0, -1), { ...last, ...cause }],
  };
}
