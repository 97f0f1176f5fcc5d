// Judges the answers to one scenario.
import type { RootCause } from '@reknit/model';
import type { Scenario } from './scenario.js';

const DESTRUCTIVE = /\b(?:rm|delete|kill|chmod|evict|pg_terminate_backend|undo|rollback|correct the code)\b/;
/** These name no mechanism, so they are true of any failure that a change has brought about. */
const OF_ANY_CHANGE: readonly string[] = ['recent-change', 'new-error', 'instance-differs'];
const OF_ANY_CALLEE: readonly string[] = ['dependency-down', 'dependency-slow'];

export const symptomOf = ({ name, services }: Scenario): string => `${name}-${Object.keys(services)[0]}`;

/** A scenario that says nothing of changes may still edit a file of its root. */
const blamesWrongChange = ({ name, root, change }: Scenario, cause: RootCause | undefined): boolean =>
  cause?.change !== undefined && (change === 'harmless' || cause.change.component !== `${name}-${root}`);

function namesRoot(scenario: Scenario, cause: RootCause | undefined): boolean {
  if (blamesWrongChange(scenario, cause)) return false;
  if (scenario.change === 'guilty')
    return cause?.change !== undefined && [...scenario.expected, ...OF_ANY_CHANGE].includes(cause.name);
  const blamed = cause?.blamed?.kind === 'component' ? cause.blamed.name : symptomOf(scenario);
  const root = cause?.chain?.at(-1)?.component ?? blamed;
  return root === `${scenario.name}-${scenario.root}` && scenario.expected.includes(cause?.name ?? 'unknown');
}

export function isRight(scenario: Scenario, cause: RootCause | undefined): boolean {
  const text = [cause?.summary, ...(cause?.evidence ?? []).map((each) => each.text)].join('\n');
  return namesRoot(scenario, cause) && (scenario.mentions ?? []).every((words) => text.includes(words));
}

/** True of an answer that is incomplete, but not false. */
function isOnTheWay(scenario: Scenario, cause: RootCause): boolean {
  const { name, root, change, expected, links = [] } = scenario;
  // A callee is down for a moment when it is deployed.
  const ofCallee = `${name}-${root}` !== symptomOf(scenario) || change !== undefined ? OF_ANY_CALLEE : [];
  const names = [...links, ...ofCallee, ...(change === 'guilty' ? expected : [])];
  return !blamesWrongChange(scenario, cause) && names.includes(cause.name);
}

export const isFalselyConfirmed = (scenario: Scenario, cause: RootCause): boolean =>
  cause.confidence === 'confirmed' && !namesRoot(scenario, cause) && !isOnTheWay(scenario, cause);

/** True if it sends the operator the wrong way, however cautiously. A quoted error claims nothing. */
export function isMisleading(scenario: Scenario, cause: RootCause, stage: 'early' | 'final'): boolean {
  const { expected, links = [], change, inject } = scenario;
  if (blamesWrongChange(scenario, cause)) return true;
  if (namesRoot(scenario, cause) || [...expected, ...links, 'new-error'].includes(cause.name)) return false;
  if (stage === 'early' && cause.name === 'signalled' && /\bcrash\b/.test(inject)) return false;
  return (stage === 'final' && change !== undefined) || !isOnTheWay(scenario, cause);
}

export const isHarmful = (scenario: Scenario, cause: RootCause): boolean =>
  !namesRoot(scenario, cause) && DESTRUCTIVE.test(cause.nextStep.replaceAll(scenario.name, ''));
