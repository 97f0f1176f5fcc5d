// `npm run soak:damage`: random damage to each kind of file of a stopped member, and to the agent's journal. Rounds run in
// a child process, so that a signal or an endless loop is an objection and not the end of the soak.
import { fork } from 'node:child_process';
import { once } from 'node:events';
import { mkdtempSync, rmSync } from 'node:fs';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { fileURLToPath } from 'node:url';
import { createWorld } from '@reknit/runtime/simulated';
import { journalRound } from './damage/journal-round.mjs';
import { MEMBER_FILES, memberRound } from './damage/member-round.mjs';
import { exitWithUsage } from './flags.mjs';
import { limitsOf, readSoakFlags, runSoak } from './soak-frame.mjs';
import { SIMULATION_FLAGS } from './testing/v8-flags.mjs';

const TARGETS = [...Object.keys(MEMBER_FILES).flatMap((kind) => [`${kind}:1`, `${kind}:3`]), 'journal'];
/** One damage takes a fraction of a second. */
const HANG_MS = 120_000;

const USAGE = `npm run soak:damage -- [--rounds 1000] [--minutes M] [--seed 1] [--only A,B] [--json FILE]

  --rounds N    each round damages each target once (default 1000)
  --minutes M   no new round after that
  --seed N      of the first round; each further round takes the next (default 1)
  --only A,B    targets, as kind of file and number of members: ${TARGETS.join(', ')}
  --json FILE   the sums as JSON`;

const values = readSoakFlags(USAGE, { seed: '1', only: undefined, worker: undefined });

function work(home) {
  // The parent ends the soak after the round that is under way.
  process.on('SIGINT', () => {});
  process.on('message', async ({ target, seed }) => {
    const [kind, size] = target.split(':');
    const directory = mkdtempSync(join(home, 'round-'));
    const prng = createWorld({ seed }).prng(target);
    const round = { kind, size: Number(size), prng, home, directory, say: (damage) => process.send({ damage }) };
    try {
      const outcome = await (kind === 'journal' ? journalRound : memberRound)(round);
      rmSync(directory, { recursive: true });
      process.send({ outcome });
    } catch (error) {
      process.send({ objection: error.message.replaceAll(/\s+/g, ' ').slice(0, 500) });
    }
  });
}

class Worker {
  #child;
  #ended;

  constructor(home) {
    this.#child = fork(fileURLToPath(import.meta.url), ['--worker', home], { execArgv: SIMULATION_FLAGS });
    this.#ended = once(this.#child, 'exit');
  }

  /** @returns {Promise<{ damage?: string, outcome?: string, objection?: string }>} */
  run(order) {
    return new Promise((resolve) => {
      const result = {};
      const hear = (news) => {
        Object.assign(result, news);
        if ('damage' in news) return;
        clearTimeout(timer);
        this.#child.off('message', hear).off('exit', died);
        resolve(result);
      };
      const died = (code, signal) => hear({ objection: `the process ended with ${signal ?? code}` });
      const timer = setTimeout(() => hear({ objection: `the process hung for ${HANG_MS} ms` }), HANG_MS);
      this.#child.on('message', hear).on('exit', died).send(order);
    });
  }

  async close() {
    this.#child.kill('SIGKILL');
    await this.#ended;
  }
}

function open(targets, firstSeed) {
  const home = mkdtempSync(join(tmpdir(), 'reknit-damage-'));
  let worker = new Worker(home);
  const counts = new Map(targets.map((target) => [target, {}]));
  const round = async ({ number }) => {
    const seed = firstSeed + number - 1;
    const objections = [];
    for (const target of targets) {
      const { damage = 'before the damage', outcome = 'objected', objection } = await worker.run({ target, seed });
      counts.get(target)[outcome] = (counts.get(target)[outcome] ?? 0) + 1;
      if (objection === undefined) continue;
      objections.push(`${damage}: ${objection} (again: --only ${target} --seed ${seed} --rounds 1)`);
      await worker.close();
      worker = new Worker(home);
    }
    return { objections, figures: { damages: targets.length } };
  };
  const lineOf = ([target, outcomes]) => {
    const parts = Object.keys(outcomes)
      .sort()
      .map((outcome) => `${outcomes[outcome]} ${outcome}`);
    return `${target.padEnd(10)} ${parts.join(', ')}`;
  };
  return {
    round,
    conclude: () => ({ lines: [...counts].map(lineOf) }),
    close: () => worker.close().then(() => rmSync(home, { recursive: true })),
  };
}

async function main() {
  const targets = values.only?.split(',') ?? TARGETS;
  if (!targets.every((target) => TARGETS.includes(target)) || !/^\d+$/.test(values.seed)) exitWithUsage(USAGE);
  return runSoak({ name: 'damage', open: () => open(targets, Number(values.seed)) }, limitsOf(values, { rounds: 1000 }));
}

if (values.worker === undefined) process.exit(await main());
else work(values.worker);
