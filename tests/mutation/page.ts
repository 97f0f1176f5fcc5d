// Renders docs/mutation-tests.md from the list of mutants: what each one does, where the bug is known from, and which search finds it.
import { describeGround, type Mutant } from './mutant.js';

const PARTS: readonly Mutant['part'][] = ['Raft', 'Multi-Paxos', 'Zab', 'succession', 'the log', 'mvcc', 'the store'];

export function renderPage(mutants: readonly Mutant[]): string {
  const sections = PARTS.flatMap((part) => {
    const own = mutants.filter((mutant) => mutant.part === part);
    return own.length === 0 ? [] : [sectionOf(part, own)];
  });
  return `${[intro(mutants), ...sections].join('\n\n')}\n`;
}

const intro = (mutants: readonly Mutant[]): string => `# Mutation tests

A checker that finds nothing may be blind. \`npm run test:mutation\` therefore puts ${mutants.length} known bugs into the code, one at a time, and searches for each
in seeded runs. A mutant is a patch of a few lines that is applied while a bundle is built, so the source tree does not change. The command exits
with code 1 if a mutant survives, or if the same searches find a violation in the unchanged code.

\`\`\`sh
npm run test:mutation                          # five searches for each mutant; prints the median seeds and seconds
npm run test:mutation -- --only old-term-commit
npm run test:mutation -- --quick               # one search each, as in CI
npm run test:mutation -- --docs                # generates this page from tests/mutation
\`\`\`

| search | what it runs |
|---|---|
| walks | Pure replicas go through elections, crashes and reordered messages. Each turn is checked: one leader per round, one value per index, no decision without a durable majority, no stale read. |
| stages | Groups of pure replicas change their voters and their protocol repeatedly. |
| log, key space, watches | One component is compared with a model through crashes. The log also gets damaged sectors, and the key space loses rows. |
| simulator | Whole members serve checked clients, with the named workloads and faults. |`;

function sectionOf(part: Mutant['part'], mutants: readonly Mutant[]): string {
  const rows = mutants.map(
    ({ name, why, reference, ground }) =>
      `| \`${name}\` | ${why} | [${reference.text}](${reference.url}) | ${describeGround(ground)} |`,
  );
  const head = '| mutant | what it does | source | search |\n|---|---|---|---|';
  return `## ${titleOf(part)}\n\n${head}\n${rows.join('\n')}`;
}

const titleOf = (part: Mutant['part']): string =>
  part === 'succession' ? 'Succession' : part.startsWith('the ') ? `The ${part.slice(4)}` : part;
