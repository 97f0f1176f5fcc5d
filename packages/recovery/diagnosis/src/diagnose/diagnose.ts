// Matches facts against the catalogue. The same facts always give the same verdict. "Not enough evidence" is a verdict
// too: it leads to more observation, never to an action, and it names the evidence that would have decided.
//
// The likeliest class need not be the verdict. Unrelated faults may strike together, and the most severe one that is
// certain is treated first. Only classes that look alike (neighbours) are rivals, and the margin decides between them.

import type { Diagnosis, Facts, FaultName, Finding, Hypothesis } from '@reknit/model';
import { causeOf } from './cause.js';
import { CATALOGUE } from './faults/catalogue.js';
import type { FaultClass } from './faults/fault-class.js';
import { missingFor } from './missing.js';

/** A lone hint (weight 1 or 2) never suffices: acting needs proof from the kernel or several findings that agree. */
const SCORE_MIN = 3;
/** A diagnosis is never certain. */
const CONFIDENCE_MAX = 0.999;
/** In log-odds, this means that a rival must be at least about three times less likely. */
const MARGIN_MIN = 1;

export function diagnose(facts: Facts, catalogue: readonly FaultClass[] = CATALOGUE): Diagnosis {
  const hypotheses = withoutExplained(
    catalogue,
    catalogue.map((fault) => weigh(fault, facts)),
  ).sort((a, b) => Number(a.ruledOut) - Number(b.ruledOut) || b.score - a.score);
  const gravestFirst = [...catalogue].sort((a, b) => b.severity - a.severity);
  const holding = gravestFirst.filter((fault) => holds(hypothesisOf(hypotheses, fault.name)));
  const found = holding.find((fault) => isClear(fault, hypotheses));
  if (found === undefined) {
    const missing = missingFor(hypotheses, facts, catalogue);
    return { verdict: 'not-enough-evidence', confidence: 0, missing, hypotheses, facts };
  }
  const also = holding.filter((fault) => fault !== found && !found.neighbours.includes(fault.name)).map(({ name }) => name);
  return {
    verdict: found.name,
    confidence: share(found, hypotheses),
    cause: causeOf(found, facts, hypothesisOf(hypotheses, found.name)),
    ...(also.length === 0 ? {} : { also }),
    hypotheses,
    facts,
  };
}

function weigh(fault: FaultClass, facts: Facts): Hypothesis {
  const supports: Finding[] = [];
  const opposes: Finding[] = [];
  let score = 0;
  for (const { id, weight, finding, from } of fault.evidence) {
    const text = finding(facts);
    if (text === undefined) continue;
    if (weight !== 'rules-out') score += weight;
    (weight !== 'rules-out' && weight > 0 ? supports : opposes).push({ id, text, weight, from });
  }
  return {
    fault: fault.name,
    ruledOut: opposes.some((found) => found.weight === 'rules-out'),
    score,
    for: supports,
    against: opposes,
  };
}

const holds = (hypothesis: Hypothesis | undefined): boolean =>
  hypothesis !== undefined && !hypothesis.ruledOut && hypothesis.score >= SCORE_MIN;

const hypothesisOf = (hypotheses: readonly Hypothesis[], name: FaultName): Hypothesis | undefined =>
  hypotheses.find(({ fault }) => fault === name);

/** A class that holds rules out the classes that it suppresses, and records that as a finding. */
function withoutExplained(catalogue: readonly FaultClass[], weighed: readonly Hypothesis[]): Hypothesis[] {
  const holding = catalogue.filter(({ name }) => holds(hypothesisOf(weighed, name)));
  return weighed.map((hypothesis) => {
    const by = holding.find(({ suppresses }) => suppresses.includes(hypothesis.fault));
    if (by === undefined || hypothesis.ruledOut) return hypothesis;
    const explained: Finding = { id: 'explained', text: `explained by ${by.name}`, weight: 'rules-out' };
    return { ...hypothesis, ruledOut: true, against: [...hypothesis.against, explained] };
  });
}

const rivalsOf = (fault: FaultClass, hypotheses: readonly Hypothesis[]): readonly Hypothesis[] =>
  hypotheses.filter((hypothesis) => !hypothesis.ruledOut && fault.neighbours.includes(hypothesis.fault));

function isClear(fault: FaultClass, hypotheses: readonly Hypothesis[]): boolean {
  const score = hypothesisOf(hypotheses, fault.name)?.score ?? 0;
  return rivalsOf(fault, hypotheses).every((rival) => score - rival.score >= MARGIN_MIN);
}

/** The soft maximum over the class, the rivals that something speaks for, and "none of these" at log-odds zero. */
function share(fault: FaultClass, hypotheses: readonly Hypothesis[]): number {
  const own = Math.exp(hypothesisOf(hypotheses, fault.name)?.score ?? 0);
  const rivals = rivalsOf(fault, hypotheses).filter((rival) => rival.for.length > 0);
  const total = rivals.reduce((sum, { score }) => sum + Math.exp(score), 1 + own);
  return Math.min(CONFIDENCE_MAX, Math.round((own / total) * 1000) / 1000);
}
