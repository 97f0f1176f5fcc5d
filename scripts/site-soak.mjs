// What the soaks `copies` and `power` share: their flags, and a site for each kind of data, which takes one round after the other.
import { Sites } from './failover-sites.mjs';
import { limitsOf, readSoakFlags, runSoak } from './soak-frame.mjs';

const MODES = ['strict', 'sync', 'async'];

const usageOf = ({
  name,
  kinds,
  modes,
  needs,
}) => `npm run soak -- ${name} [--rounds N] [--seed S] [--kind LIST] [--from N] [--mode M] [--lease SECONDS]
                       [--minutes M] [--json FILE]

  --rounds N       how many, over all kinds (default 60)
  --seed S         it decides the mishaps and their victims (default 1)
  --kind LIST      only some of ${kinds.join(', ')}; each has a site, and these run side by side
  --from N         begin with this round of each kind (default 1)
  --mode M         PostgreSQL's mode: ${modes.join(', ')} (default strict)
  --lease SECONDS  the databases' lease (default 4)
  --minutes M      start no round after that
  --json FILE      write the result there

It needs ${needs}.

  npm run soak -- ${name} --kind redis --seed 1 --from 7 --rounds 1`;

function readFlags(soak) {
  const values = readSoakFlags(usageOf(soak), { seed: '1', kind: soak.kinds.join(), from: '1', mode: 'strict', lease: '4' });
  const refuse = (message) => {
    console.error(`${message}\nSee npm run soak -- ${soak.name} --help.`);
    process.exit(2);
  };
  const whole = (name, least) => {
    const value = Number(values[name]);
    return Number.isSafeInteger(value) && value >= least ? value : refuse(`--${name} needs a whole number from ${least}.`);
  };
  const [seed, from, lease] = [whole('seed', 1), whole('from', 1), whole('lease', 3)];
  const kinds = [...new Set(values.kind.split(','))];
  if (!kinds.every((kind) => soak.kinds.includes(kind))) refuse(`--kind ${values.kind}: use ${soak.kinds.join(', ')}.`);
  if (!soak.modes.includes(values.mode)) refuse(`--mode ${values.mode}: use ${soak.modes.join(', ')}.`);
  return { name: soak.name, seed, from, lease, kinds, mode: values.mode, limits: limitsOf(values, { rounds: 60 }) };
}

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

async function open(flags) {
  const { name, kinds, mode, lease, from } = flags;
  const sites = await Sites.create(name);
  const program = await sites.bundleReknit('with fencing');
  const openSite = (kind) => sites.open({ program, kind, mode: kind === 'postgres' ? mode : undefined, leaseMs: 1000 * lease });
  const idle = kinds.map((kind) => ({ kind, turn: from }));
  return {
    round: () => {
      const lane = idle.shift();
      return runRound(flags, lane, openSite).finally(() => idle.push(lane));
    },
    close: () => sites.close(),
  };
}

/**
 * @param {{ name: string, kinds: string[], modes?: string[], needs: string }} soak `name` is also its folder in tests
 * @returns the exit code
 */
export function runSiteSoak(soak) {
  const flags = readFlags({ modes: MODES, ...soak });
  return runSoak({ name: soak.name, concurrency: flags.kinds.length, open: () => open(flags) }, flags.limits);
}
