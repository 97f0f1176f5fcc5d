// Runs seeds of the simulated store, each on every protocol.
import { parseDuration } from '@reknit/base';
import { describeReport, describeSummary, parseFaults, parseWorkloads, runSimulation, SeedsTotals } from '@reknit/simulator';
import { choice, flag, listOf, option, PROTOCOLS, whole } from '../runner/options.mjs';
import { JOBS, Workers } from '../runner/workers.mjs';

/** With --spread, this many consecutive seeds run on the same protocol. */
const BLOCK = 16;

const namesOf = (what, parse) =>
  option({
    hint: 'NAME,...',
    help: `use exactly these ${what}`,
    expected: `the ${what} of reknit simulate`,
    parse: (given) => ('unknown' in parse(given) ? undefined : parse(given)),
  });

export const isSeeded = true;

export const options = {
  jobs: JOBS,
  protocol: listOf(choice('the protocols', PROTOCOLS), { fallback: PROTOCOLS }),
  spread: flag('run each seed on only one of the protocols, in turn'),
  for: option({
    hint: 'TIME',
    help: 'the virtual time under faults (default: 15s)',
    expected: 'a duration such as 15s',
    parse: parseDuration,
  }),
  faults: namesOf('faults', parseFaults),
  workloads: namesOf('workloads', parseWorkloads),
  members: whole('the number of members'),
  shards: whole('use sharded keyspaces whose replicas move, one of them with this many shards'),
};

export const usage = {
  notes: 'A round is one seed, and it runs 1000 by default. It fails if a run breaks a rule.',
  examples: ['--minutes 60', '--rounds 200 --protocol zab --faults protocol-switch,kill'],
};

/** Each request is one run, so that a slow run holds up no others. */
export function work({ seed, protocol }, { faults, workloads, for: duration, members, shards }) {
  const given = Object.entries({ duration, members, shards }).filter(([, value]) => value !== undefined);
  const settings = { ...faults, ...workloads, ...Object.fromEntries(given) };
  const report = runSimulation({ ...settings, seed, protocol });
  const { violations, operations, virtualMs, fired, coverage } = report;
  const lines = violations.length === 0 ? [] : describeReport(report, settings);
  return { seed, protocol, violations, operations, virtualMs, fired, coverage, lines };
}

function open({ protocol: protocols, spread }) {
  const [workers, totals, begun] = [new Workers(), new SeedsTotals(), performance.now()];
  return {
    round: async ({ seed }) => {
      const report = { lines: [], objections: [], figures: { operations: 0, 'virtual ms': 0 } };
      for (const protocol of spread ? [protocols[Math.floor(seed / BLOCK) % protocols.length]] : protocols) {
        const result = await workers.run({ seed, protocol });
        totals.add(result);
        report.lines.push(...result.lines);
        report.figures.operations += result.operations;
        report.figures['virtual ms'] += result.virtualMs;
        if (result.violations.length > 0)
          report.objections.push(`${protocol} broke ${result.violations.length} rules with seed ${seed}`);
      }
      return report;
    },
    conclude: () => ({ lines: describeSummary(totals.summary(performance.now() - begun)) }),
    close: () => workers.close(),
  };
}

export const plan = (values) => ({ rounds: 1000, jobs: values.jobs, open: () => open(values) });
