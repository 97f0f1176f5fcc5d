// What the soaks `copies` and `power` share: their options, and a site for each kind of data, which takes one round after the other.
import { Sites } from '../failover-sites.mjs';
import { choice, listOf, whole } from './options.mjs';

/** A site is used again while it heals, so mishaps follow each other. One that has objected keeps its files. */
async function runRound({ name, mode, lease, seed }, lane, openSite) {
  const turn = lane.turn++;
  lane.site ??= await openSite(lane.kind);
  const { site, kind } = lane;
  const report = await site.ask('round', `${seed} ${turn}`).catch((error) => ({ line: 'failed', objections: [error.message] }));
  if (report.objections.length > 0 || !report.isHealed) {
    lane.site = undefined;
    await site.close(report.objections.length > 0 ? 'keep' : 'remove');
  }
  const replay = `--kind ${kind} --mode ${mode} --lease ${lease} --seed ${seed} --from ${turn} --rounds 1`;
  return {
    line: `${kind} ${turn}  ${report.line}`,
    objections: report.objections.map(
      (text) => `${text}\n  logs: ${site.directory}\n  replay: npm run soak -- ${name} ${replay}`,
    ),
    figures: report.figures,
  };
}

async function open(values) {
  const { name, kind: kinds, mode, lease, from } = values;
  const sites = await Sites.create(name);
  const program = await sites.bundleReknit('with fencing');
  const openSite = (kind) => sites.open({ program, kind, mode: kind === 'postgres' ? mode : undefined, leaseMs: 1000 * lease });
  const idle = kinds.map((kind) => ({ kind, turn: from }));
  return {
    round: () => {
      const lane = idle.shift();
      return runRound(values, lane, openSite).finally(() => idle.push(lane));
    },
    close: () => sites.close(),
  };
}

/** Returns the exports of such a soak. @param name it is also the soak's folder in tests */
export const siteSoak = ({ name, kinds, modes, notes }) => ({
  isSeeded: true,
  options: {
    kind: listOf(choice('the kinds of data, each on a site of its own', kinds), { fallback: kinds }),
    from: whole('begin with this round of each kind', { fallback: 1 }),
    mode: choice("PostgreSQL's mode", modes, { fallback: 'strict' }),
    lease: whole("the databases' lease in seconds", { fallback: 4, min: 3 }),
  },
  usage: {
    notes: `It runs 60 rounds over all kinds by default. tests/copies/README.md describes them.\n${notes}`,
    examples: ['--kind redis --seed 1 --from 7 --rounds 1'],
  },
  plan: (values) => ({ rounds: 60, jobs: values.kind.length, open: () => open({ ...values, name }) }),
});
