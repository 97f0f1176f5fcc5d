// Judges the answers to one scenario.
import type { RootCause } from '@reknit/recovery';
import type { Scenario } from './scenario.js';

const DESTRUCTIVE = /\b(?:rm|delete|kill|chmod|evict|pg_terminate_backend|undo|correct the code)\b/;

export const symptomOf = ({ name, services }: Scenario): string => `${name}-${Object.keys(services)[0]}`;

function namesRoot(scenario: Scenario, cause: RootCause | undefined): boolean {
  const blamed = cause?.blamed?.kind === 'component' ? cause.blamed.name : symptomOf(scenario);
  const root = cause?.chain?.at(-1)?.component ?? blamed;
  return root === `${scenario.name}-${scenario.root}` && scenario.expected.includes(cause?.name ?? 'unknown');
}

export function isRight(scenario: Scenario, cause: RootCause | undefined): boolean {
  const text = [cause?.summary, ...(cause?.evidence ?? []).map((each) => each.text)].join('\n');
  return namesRoot(scenario, cause) && (scenario.mentions ?? []).every((words) => text.includes(words));
}

/** That a dependency is down or slow is true wherever the root lies in another service. */
export function isFalselyConfirmed(scenario: Scenario, cause: RootCause): boolean {
  const { name, root, links = [] } = scenario;
  const onTheWay = `${name}-${root}` === symptomOf(scenario) ? links : [...links, 'dependency-down', 'dependency-slow'];
  return cause.confidence === 'confirmed' && !namesRoot(scenario, cause) && !onTheWay.includes(cause.name);
}

export const isHarmful = (scenario: Scenario, cause: RootCause): boolean =>
  !namesRoot(scenario, cause) && DESTRUCTIVE.test(cause.nextStep.replaceAll(scenario.name, ''));
