// Diagnoses a subject. The known facts rule out classes, and the experiments of the remaining ones are run before the
// verdict.

import type { Diagnosis, Driver } from '@reknit/model';
import { diagnose } from './diagnose.js';
import { CATALOGUE } from './faults/catalogue.js';
import type { Experiment } from './faults/fault-class.js';
import { carryOut, knownFacts, type Question } from './observe.js';

export async function investigate(driver: Driver, question: Question): Promise<Diagnosis> {
  const known = knownFacts(driver, question);
  const { hypotheses } = diagnose(known);
  const open = new Set(hypotheses.filter((hypothesis) => !hypothesis.ruledOut).map((hypothesis) => hypothesis.fault));
  const experiments = new Set<Experiment>(CATALOGUE.filter(({ name }) => open.has(name)).flatMap((fault) => fault.experiments));
  return diagnose(await carryOut(experiments, driver, question, known));
}
