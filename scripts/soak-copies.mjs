// `npm run soak -- copies`: mishaps to the volumes of real databases and of a sharded store. Exit code 0: no repair has destroyed a
// better copy, and every single bad disk has healed. See docs/copies-checker.md.
import { Sites } from './failover-sites.mjs';
import { limitsOf, readSoakFlags, runSoak } from './soak-frame.mjs';

const KINDS = ['postgres', 'redis', 'store'];
const MODES = ['strict', 'sync', 'async'];

const USAGE = `npm run soak -- copies [--rounds N] [--seed S] [--kind LIST] [--from N] [--mode M] [--lease SECONDS]
                       [--minutes M] [--json FILE]

  --rounds N       how many, over all kinds (default 60)
  --seed S         it decides the mishaps and their victims (default 1)
  --kind LIST      only some of ${KINDS.join(', ')}; each has a site, and these run side by side
  --from N         begin with this round of each kind (default 1)
  --mode M         PostgreSQL's mode: ${MODES.join(', ')} (default strict)
  --lease SECONDS  the databases' lease (default 4)
  --minutes M      start no round after that
  --json FILE      write the result there

It needs root, and Debian's postgresql, redis-server and rsync.

  npm run soak -- copies --kind redis --seed 1 --from 7 --rounds 1`;

const values = readSoakFlags(USAGE, { seed: '1', kind: KINDS.join(), from: '1', mode: 'strict', lease: '4' });

function refuse(message) {
  console.error(`${message}\nSee npm run soak -- copies --help.`);
  process.exit(2);
}

function whole(name, least) {
  const value = Number(values[name]);
  return Number.isSafeInteger(value) && value >= least ? value : refuse(`--${name} needs a whole number from ${least}.`);
}

const [seed, from, lease] = [whole('seed', 1), whole('from', 1), whole('lease', 3)];
const kinds = [...new Set(values.kind.split(','))];
if (!kinds.every((kind) => KINDS.includes(kind))) refuse(`--kind ${values.kind}: use ${KINDS.join(', ')}.`);
if (!MODES.includes(values.mode)) refuse(`--mode ${values.mode}: use ${MODES.join(', ')}.`);

/** A site is used again while it heals, so mishaps follow each other. One that has objected keeps its files. */
async function runRound(lane, openSite) {
  const turn = lane.turn++;
  lane.site ??= await openSite(lane.kind);
  const { site, kind } = lane;
  const report = await site.ask('round', `${seed} ${turn}`).catch((error) => ({ line: 'failed', objections: [error.message] }));
  if (report.objections.length > 0 || !report.isHealed) {
    lane.site = undefined;
    await site.close(report.objections.length > 0 ? 'keep' : 'remove');
  }
  const replay = `--kind ${kind} --mode ${values.mode} --lease ${lease} --seed ${seed} --from ${turn} --rounds 1`;
  return {
    line: `${kind} ${turn}  ${report.line}`,
    objections: report.objections.map((text) => `${text}\n  logs: ${site.directory}\n  replay: npm run soak -- copies ${replay}`),
    figures: report.figures,
  };
}

async function open() {
  const sites = await Sites.create('copies');
  const program = await sites.bundleReknit('with fencing');
  const openSite = (kind) =>
    sites.open({ program, kind, mode: kind === 'postgres' ? values.mode : undefined, leaseMs: 1000 * lease });
  const idle = kinds.map((kind) => ({ kind, turn: from }));
  return {
    round: () => {
      const lane = idle.shift();
      return runRound(lane, openSite).finally(() => idle.push(lane));
    },
    close: () => sites.close(),
  };
}

process.exitCode = await runSoak({ name: 'copies', concurrency: kinds.length, open }, limitsOf(values, { rounds: 60 }));
