// Writes the facts behind a right answer, for the quick tests to replay.
import { mkdirSync, writeFileSync } from 'node:fs';
import { fileURLToPath } from 'node:url';

const RESULTS = new URL('../../results/', import.meta.url);
/** Stack traces show it, and it differs from one developer to the next. */
const CHECKOUT = fileURLToPath(new URL('../../../', import.meta.url));

export function writeRecording(folder: 'causes' | 'chains', name: string, recording: object): void {
  mkdirSync(new URL(folder, RESULTS), { recursive: true });
  writeFileSync(new URL(`${folder}/${name}.json`, RESULTS), `${JSON.stringify(recording).replaceAll(CHECKOUT, '/app/')}\n`);
}
