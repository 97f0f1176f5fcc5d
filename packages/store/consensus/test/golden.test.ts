// Each transcript is a script and all that the replicas did: read them to see the protocol at work.
// `UPDATE_GOLDEN=1 npx vitest run packages/store/consensus` writes them anew; look at the difference before committing it.
import { readdirSync, readFileSync, writeFileSync } from 'node:fs';
import { fileURLToPath } from 'node:url';
import { describe, expect, it } from 'vitest';
import { type ProtocolName, protocols } from '../src/index.js';
import { runEpochScript } from './support/epoch-script.js';
import { runScript } from './support/script.js';

/** @param folder below `golden` @param run gives the whole transcript anew from the commands in it */
function describeTranscripts(folder: string, run: (text: string, file: string) => string): void {
  const path = fileURLToPath(new URL(`golden/${folder}/`, import.meta.url));
  describe(`${folder} acts as its golden transcripts say`, () => {
    for (const file of readdirSync(path).sort()) {
      it(file.replace('.txt', ''), () => {
        const expected = readFileSync(path + file, 'utf8');
        const actual = run(expected, file);
        if (process.env.UPDATE_GOLDEN === '1') writeFileSync(path + file, actual);
        else expect(actual).toBe(expected);
      });
    }
  });
}

for (const protocol of Object.values(protocols)) describeTranscripts(protocol.name, (text) => runScript(protocol, text));
describeTranscripts('reconfiguration', runEpochScript);

// One story in three protocols: the transcripts differ, the commands do not.
const NAMES: readonly ProtocolName[] = ['raft', 'paxos', 'zab'];

const commandsOf = (name: ProtocolName): readonly string[] =>
  readFileSync(new URL(`golden/side-by-side/${name}.txt`, import.meta.url), 'utf8')
    .split('\n')
    .filter((line) => line.startsWith('> '));

describeTranscripts('side-by-side', (text, file) => runScript(protocols[file.replace('.txt', '') as ProtocolName], text));

it.each(NAMES)('%s runs the same commands as the others', (name) => {
  expect(commandsOf(name)).toEqual(commandsOf('raft'));
});
