import { runSimulation } from '@reknit/simulator';
import { serveSearch } from '../worker.js';

serveSearch<'simulator'>(({ kind: _, ...options }, seed) => {
  const [violation] = runSimulation({ seed, ...options }).violations;
  return violation === undefined ? undefined : `${violation.rule}: ${violation.detail}`;
});
