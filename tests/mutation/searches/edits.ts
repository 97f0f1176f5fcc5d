import { drawEdits, runEdits } from '../../truth/virtual/index.js';
import { serveSearch } from '../worker.js';

serveSearch<'edits'>(async (_, seed) =>
  (await runEdits(drawEdits(seed, 4))).violations.find((text) => text.includes(': harm: ')),
);
