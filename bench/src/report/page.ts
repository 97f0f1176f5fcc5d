// This file generates docs/bench.md from the published results alone.
import { fileURLToPath } from 'node:url';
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
  return ('phases' in result ? result.phases : result.samples).every((each) => !('fault' in each) || counts(each));
}

// TypeScript follows a kind and its result only through a parameter of their own.
const renderBy = <K extends Kind>(kind: K, result: Results[K]): string => SECTIONS[kind].render(result);

export function describeRun({ machine, systems, startedAt }: Result): string {
  const { processor, cores, memoryGigabytes, disk, kernel, node, commit, loadBefore } = machine;
  const versions = systems.map(({ name, version }) => `${name}: ${version}`).join('; ');
  return `${processor}, ${cores} cores, ${memoryGigabytes} GB, ${disk}, ${kernel}, Node.js ${node}; ${versions}; commit ${commit}; ${startedAt}; load average before: ${loadBefore}`;
}

export function renderPage(results: readonly Result[]): string {
  const machines = unique(results.map(machineOf));
  const letterOf = (machine: string): string => String.fromCharCode('A'.charCodeAt(0) + machines.indexOf(machine));
  const sections = unique(results.map(({ kind }) => kind)).map((kind) => {
    const tables = results
      .filter((result) => result.kind === kind)
      .map((result) => `${captionOf(result, letterOf(machineOf(result)))}\n\n${renderTable(result.kind, result)}`);
    return `## ${SECTIONS[kind].title}\n\n${SECTIONS[kind].how}\n\n${tables.join('\n\n')}\n`;
  });
  const versions = unique(
    results.flatMap(({ systems }) => systems.map(({ name, version }) => `${name.replace(/-tuned$/, '')} ${version}`)),
  );
  return `# Benchmarks

\`npm run bench:docs\` generates this page from \`bench/results/\`, which holds every round. [The method](../bench/README.md) is the same for all
systems: the members and the load share one machine. Figures are medians, and the ratio is Reknit's figure divided by etcd's.
Each table comes from one run. Absolute figures depend on the machine, so compare them only within a table.

Measured with ${new Intl.ListFormat('en-GB').format(versions)} on:

${machines.map((machine) => `- machine ${letterOf(machine)}: ${machine}`).join('\n')}

${sections.join('\n')}`;
}

const unique = <T>(values: readonly T[]): readonly T[] => [...new Set(values)];

const machineOf = ({ machine: { processor, cores, disk, node } }: Result): string =>
  `${processor}, ${cores} cores, ${disk}, Node.js ${node}`;

function captionOf(result: Result, machine: string): string {
  const rounds = roundsOf(result);
  const origin = `on machine ${machine}, at commit ${result.machine.commit}`;
  return rounds === undefined ? `Measured ${origin}.` : `${rounds} ${rounds === 1 ? 'round' : 'rounds'} ${origin}:`;
}

/** The tables of failovers give their own numbers. */
function roundsOf(result: Result): number | undefined {
  if ('series' in result) return undefined;
  if ('phases' in result) return 1;
  if ('rounds' in result)
    return result.rounds.length / unique(result.rounds.map(({ system, load }) => `${system} ${load}`)).length;
  return unique(result.samples.filter((each) => !('fault' in each) || counts(each)).map(({ round }) => round)).length;
}

function renderTable<K extends Kind>(kind: K, result: Results[K]): string {
  const { unit = '', figures, render } = SECTIONS[kind];
  return figures === undefined ? render(result) : figureTable(unit, figures(result));
}
