// Runs the recovery engine over simulated machines: with every fault, with killed agents, and through healthy hours.
import { HEALING_FAULT_KINDS, runHealing } from '@reknit/simulator/healing';
import { choice, listOf, PROTOCOLS, whole } from '../runner/options.mjs';
import { JOBS, Workers } from '../runner/workers.mjs';

const HOUR_MS = 3_600_000;
const PARTS = ['faults', 'kills', 'hours'];
/** These faults are found by comparing members, so they need one agent that supervises all of them. */
const BY_COMPARISON = ['isolation', 'one-link', 'one-way', 'slow-disk', 'wrong-clock'];
/** These faults need no repair, so no agent is killed during one. */
const OF_NO_CLASS = ['short-pause', 'slow-links', 'nothing'];
/** The agent comes back at once, or only after its session has expired and the next controller has taken over. */
const BACK_AFTER_MS = [200, 15_000];

export const isSeeded = true;

export const options = {
  jobs: JOBS,
  only: listOf(choice('the parts', PARTS), { fallback: PARTS }),
  kinds: listOf(choice('the faults', HEALING_FAULT_KINDS), { fallback: HEALING_FAULT_KINDS }),
  seeds: whole('seeds for each fault in the part faults', { fallback: 10 }),
  hours: whole('healthy virtual hours under load', { fallback: 3 }),
  protocol: listOf(choice('the protocols', PROTOCOLS), { fallback: PROTOCOLS }),
};

export const usage = {
  notes: `The part kills kills an agent at each effect of each recovery. It runs every combination by default.
It fails if a fault is wrongly named or left open, a step is done twice, a write is lost, or something healthy is repaired.`,
  examples: ['--only hours --hours 100', '--only kills --kinds rot,lost-disk --protocol raft'],
};

/** One run for each combination of the lists. */
const combine = (lists) =>
  Object.entries(lists).reduce(
    (runs, [name, list]) => runs.flatMap((run) => list.map((item) => ({ ...run, [name]: item }))),
    [{}],
  );
const agentsFor = (kind) => (BY_COMPARISON.includes(kind) ? ['one'] : ['one', 'each']);

const runsOf = {
  faults: ({ protocol: protocols, kinds, seed }) =>
    combine({ protocol: protocols, kind: kinds, whom: ['leader', 'follower'] }).flatMap(({ protocol, kind, whom }) =>
      agentsFor(kind).map((agents) => ({ part: 'faults', seed, protocol, agents, faults: [{ kind, whom }] })),
    ),
  kills: ({ protocol: protocols, kinds, seed }) =>
    combine({
      protocol: protocols,
      kind: kinds.filter((kind) => !OF_NO_CLASS.includes(kind)),
      againAfter: BACK_AFTER_MS,
    }).flatMap(({ protocol, kind, againAfter }) =>
      agentsFor(kind).flatMap((agents) =>
        (agents === 'each' ? ['controller', 'other'] : ['leader']).map((whom) => ({
          part: 'kills',
          seed,
          protocol,
          agents,
          faults: [{ kind, whom }],
          againAfter,
        })),
      ),
    ),
  hours: ({ protocol: protocols, hours, seed }) =>
    Array.from({ length: hours }, (_, at) => ({
      part: 'hours',
      seed: seed + at,
      protocol: protocols[at % protocols.length],
      agents: at % 2 === 0 ? 'each' : 'one',
      faults: [],
      sampleServices: true,
      probes: at % 4 < 2 ? 'default' : 'quick',
      quietFor: HOUR_MS,
    })),
};

async function repeatFault({ part, ...settings }, { seeds }) {
  const objections = [];
  for (let at = 0; at < seeds; at++) {
    const { violations } = await runHealing({ ...settings, seed: settings.seed + at });
    objections.push(...violations.map((violation) => `seed ${settings.seed + at}: ${violation}`));
  }
  return { objections, figures: { faults: seeds } };
}

/** A recovery without a kill tells how many effects it has; then one run for each of them. */
async function killAtEach({ part, againAfter, ...settings }) {
  const whole = await runHealing({ ...settings, doom: { atEffect: Number.MAX_SAFE_INTEGER, againAfter } });
  const objections = whole.violations.map((violation) => `without a kill: ${violation}`);
  for (let atEffect = 1; atEffect <= whole.effects; atEffect++) {
    const { violations } = await runHealing({ ...settings, doom: { atEffect, againAfter } });
    objections.push(...violations.map((violation) => `killed at effect ${atEffect}: ${violation}`));
  }
  return { objections, figures: { kills: whole.effects } };
}

async function stayQuiet({ part, ...settings }) {
  const { violations, incidents, operations } = await runHealing(settings);
  return { objections: violations, figures: { 'healthy hours': 1, incidents: incidents.length, operations } };
}

const MAKE = { faults: repeatFault, kills: killAtEach, hours: stayQuiet };

export const work = (run, values) => MAKE[run.part](run, values);

function describe({ faults: [fault], agents, againAfter }) {
  if (fault === undefined) return `a healthy hour, agents: ${agents}`;
  const death = againAfter === undefined ? '' : `, agent back after ${againAfter} ms`;
  return `${fault.kind} of ${fault.whom}, agents: ${agents}${death}`;
}

export function plan(values) {
  const runs = values.only.flatMap((part) => runsOf[part](values));
  const open = async () => {
    const workers = new Workers();
    return {
      round: async ({ number }) => {
        const run = runs[number - 1];
        const { objections, figures } = await workers.run(run);
        const what = describe(run);
        const line = `${run.protocol} seed ${run.seed}: ${what}: ${objections.length === 0 ? 'passed' : `${objections.length} objections`}`;
        return { line, objections: objections.map((objection) => `${run.protocol}, ${what}: ${objection}`), figures };
      },
      close: async () => workers.close(),
    };
  };
  return { rounds: runs.length, roundsMax: runs.length, jobs: values.jobs, open };
}
