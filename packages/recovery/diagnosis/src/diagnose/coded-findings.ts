// A record has dozens of findings and is written at each change, so it keeps none of their codes. Its facts give them again.
import { attempt } from '@reknit/base';
import { codeAndValues } from '@reknit/base/codes';
import type { Diagnosis, Finding } from '@reknit/model';
import { classOf } from './faults/catalogue.js';

export function withCodedFindings(diagnosis: Diagnosis): Diagnosis {
  const hypotheses = diagnosis.hypotheses.map((hypothesis) => {
    const coded = (finding: Finding): Finding => {
      const rule = classOf(hypothesis.fault)?.evidence.find(({ id }) => id === finding.id);
      // Another version may have recorded other facts, or have had another rule.
      const message = attempt(() => rule?.message?.(diagnosis.facts));
      return message?.text === finding.text ? { ...finding, ...codeAndValues(message) } : finding;
    };
    return { ...hypothesis, for: hypothesis.for.map(coded), against: hypothesis.against.map(coded) };
  });
  return { ...diagnosis, hypotheses };
}
