// Damages each kind of file of a stopped member, and the agent's journal.
import { mkdtempSync, rmSync } from 'node:fs';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { createWorld } from '@reknit/runtime/simulated';
import { choice, listOf } from '../runner/options.mjs';
import { Workers } from '../runner/workers.mjs';
import { journalRound } from './damage/journal-round.mjs';
import { MEMBER_FILES, memberRound } from './damage/member-round.mjs';

const TARGETS = [...Object.keys(MEMBER_FILES).flatMap((kind) => [`${kind}:1`, `${kind}:3`]), 'journal'];
/** One damage takes a fraction of a second. */
const HANG_MS = 120_000;

export const isSeeded = true;

export const options = { only: listOf(choice('kinds of file, with the number of members', TARGETS), { fallback: TARGETS }) };

export const usage = {
  notes: `Each of 1000 rounds damages each target once.
It fails unless the member serves exactly what was acknowledged, or names the damage.`,
};

/** It runs in a worker, so that a signal or an endless loop is an objection and not the end of the soak. */
export async function work({ target, seed, home }, _values, tell) {
  const [kind, size] = target.split(':');
  const directory = mkdtempSync(join(home, 'round-'));
  const round = { kind, size: Number(size), prng: createWorld({ seed }).prng(target), home, directory, say: tell };
  const outcome = await (kind === 'journal' ? journalRound : memberRound)(round);
  rmSync(directory, { recursive: true });
  return outcome;
}

function lineOf([target, outcomes]) {
  const parts = Object.keys(outcomes)
    .sort()
    .map((outcome) => `${outcomes[outcome]} ${outcome}`);
  return `${target.padEnd(10)} ${parts.join(', ')}`;
}

function open(targets) {
  const home = mkdtempSync(join(tmpdir(), 'reknit-damage-'));
  const workers = new Workers();
  const counts = new Map(targets.map((target) => [target, {}]));
  const round = async ({ seed }) => {
    const objections = [];
    for (const target of targets) {
      const said = ['before the damage'];
      const outcome = await workers
        .run({ target, seed, home }, { onNews: (damage) => said.push(damage), hangMs: HANG_MS })
        .catch((error) => {
          const message = error.message.replaceAll(/\s+/g, ' ').slice(0, 500);
          objections.push(
            `${said.at(-1)}: ${message}\n  replay: npm run soak -- damage --only ${target} --seed ${seed} --rounds 1`,
          );
          return 'objected';
        });
      counts.get(target)[outcome] = (counts.get(target)[outcome] ?? 0) + 1;
    }
    return { objections, figures: { damages: targets.length } };
  };
  return {
    round,
    conclude: () => ({ lines: [...counts].map(lineOf) }),
    close: () => workers.close().then(() => rmSync(home, { recursive: true })),
  };
}

export const plan = ({ only }) => ({ rounds: 1000, open: () => open(only) });
