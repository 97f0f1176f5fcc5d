// Each key is checked on its own. Linearizability is a local property, so the whole store has it exactly if every key has it
// (Herlihy & Wing 1990, theorem 1). A budget bounds the search, and the verdict says so if it runs out.
import { ABSENT, type Operation } from '../../history/operation.js';
import { groupByKey, type InitialStates, type KnownState, type LinearizabilityVerdict } from '../verdict.js';
import { explainViolation } from './explain.js';
import { minimiseViolation } from './minimise.js';
import { prepareRegister } from './prepare.js';
import { RegisterSearch } from './search.js';

export interface LinearizabilityOptions {
  readonly initial?: InitialStates;
  /**
   * The number of configurations that all searches together may visit; an unambiguous history needs about one per operation.
   * A key may use half of what is left. The default is a million plus four per operation, about ten seconds at worst.
   */
  readonly visitsMax?: number;
}

const VISITS_BASE = 1_000_000;
const VISITS_PER_OPERATION = 4;

export function checkLinearizability(
  operations: readonly Operation[],
  options: LinearizabilityOptions = {},
): LinearizabilityVerdict {
  let left = options.visitsMax ?? VISITS_BASE + VISITS_PER_OPERATION * operations.length;
  const exhausted: string[] = [];
  for (const [key, ofKey] of groupByKey(operations)) {
    const initial = options.initial?.get(key) ?? (ABSENT as KnownState);
    const budget = { left: Math.ceil(left / 2) };
    left -= budget.left;
    const result = new RegisterSearch(prepareRegister(ofKey, initial), budget).run();
    left += budget.left;
    if (result.kind === 'violation') return violation(key, ofKey, result.stuck, initial);
    if (result.kind === 'exhausted') exhausted.push(key);
  }
  if (exhausted.length === 0) return { kind: 'linearizable' };
  return { kind: 'unknown', why: `too many orders are possible to search them all for ${exhausted.join(', ')}` };
}

function violation(key: string, ofKey: readonly Operation[], stuck: Operation, initial: KnownState): LinearizabilityVerdict {
  const operations = minimiseViolation(ofKey, stuck, initial);
  return { kind: 'violation', key, operations, reason: explainViolation(operations, ofKey, initial) };
}
