import { runSimulation } from '@reknit/simulator';
import { serveSearch } from '../worker.js';

serveSearch<'simulator'>(({ protocol, workloads, faults }, seed) => {
  const [violation] = runSimulation({ seed, protocol, workloads, ...(faults === undefined ? {} : { faults }) }).violations;
  return violation === undefined ? undefined : `${violation.rule}: ${violation.detail}`;
});
