import { readFileSync } from 'node:fs';
import type { Incident } from '@reknit/model';

/** As an agent wrote it: a leader was killed and healed. */
export const healedIncident = (): Incident =>
  JSON.parse(readFileSync(new URL('fixtures/incident.json', import.meta.url), 'utf8'));
