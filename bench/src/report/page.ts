// This file generates docs/bench.md from the published results alone.
import { fileURLToPath } from 'node:url';
import { withoutDetails } from './details.js';
import { figureTable } from './figures.js';
import type { Kind, Result, Results } from './results.js';
import { counts } from './samples.js';
import { SECTIONS } from './sections.js';

export const PAGE: string = fileURLToPath(new URL('../../../docs/bench.md', import.meta.url));

export const renderResult = (result: Result): string => renderBy(result.kind, result);

/** Nothing is missing from it, and everything counts. */
export function isWhole(result: Result): boolean {
  if ('rounds' in result) return result.rounds.every(({ outageMs }) => outageMs !== undefined);
  if ('failures' in result) return result.failures.length === 0;
  return result.samples.every((each) => !('fault' in each) || counts(each));
}

// TypeScript follows a kind and its result only through a parameter of their own.
const renderBy = <K extends Kind>(kind: K, result: Results[K]): string => SECTIONS[kind].render(result);

export function describeRun({ machine, systems, startedAt }: Result): string {
  const { processor, cores, memoryGigabytes, disk, kernel, node, commit, loadBefore } = machine;
  const versions = systems.map(({ name, version }) => `${name}: ${version}`).join('; ');
  return `${processor}, ${cores} cores, ${memoryGigabytes} GB, ${disk}, ${kernel}, Node.js ${node}; ${versions}; commit ${commit}; ${startedAt}; load average before: ${loadBefore}`;
}

export function renderPage(results: readonly Result[]): string {
  const sections = unique(results.map(({ kind }) => kind)).map((kind) => {
    const tables = results
      .filter((result) => result.kind === kind)
      .map((result) => `${captionOf(result)}:\n\n${renderTable(result.kind, withoutDetails(result))}`);
    return `## ${SECTIONS[kind].title}\n\n${SECTIONS[kind].how}\n\n${tables.join('\n\n')}\n`;
  });
  return `# Benchmarks

[The method](../bench/README.md) is the same for all systems: the members and the load share the machine.
Figures are medians, and the ratio is Reknit's figure divided by etcd's.
Each table comes from one run, and names its version and machine. A version with \`-dev\` is a state before that release. The speed of a virtual machine drifts, so compare figures only within a table.

\`npm run bench -- report --docs\` generates this page from \`bench/results/\`, which holds every round and more rows.

${sections.join('\n')}`;
}

const unique = <T>(values: readonly T[]): readonly T[] => [...new Set(values)];

/** No table takes its version or its machine from another one. */
function captionOf(result: Result): string {
  const { processor, cores, disk, node } = result.machine;
  const versionsOf = (isOwn: boolean): readonly string[] =>
    unique(
      result.systems
        .filter(({ name }) => name.startsWith('reknit') === isOwn)
        .map(({ name, version }) => `${isOwn ? 'Reknit' : name.replace(/-tuned$/, '')} ${version}`),
    );
  const peers = versionsOf(false).length === 0 ? '' : ` beside ${versionsOf(false).join(' and ')}`;
  return `${roundsOf(result)} of ${versionsOf(true).join(' and ')}${peers}, on ${processor}, ${cores} cores, ${disk}, Node.js ${node}`;
}

function roundsOf(result: Result): string {
  const rounds = countRounds(result);
  return `${rounds} ${rounds === 1 ? 'round' : 'rounds'}`;
}

function countRounds(result: Result): number {
  if ('series' in result) return Math.max(...result.series.map(({ pausesMs }) => pausesMs.length));
  if ('rounds' in result)
    return result.rounds.length / unique(result.rounds.map(({ system, load }) => `${system} ${load}`)).length;
  return unique(result.samples.filter((each) => !('fault' in each) || counts(each)).map(({ round }) => round)).length;
}

function renderTable<K extends Kind>(kind: K, result: Results[K]): string {
  const { unit = '', figures, render } = SECTIONS[kind];
  return figures === undefined ? render(result) : figureTable(unit, figures(result));
}
