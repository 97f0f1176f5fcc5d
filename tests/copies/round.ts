// One round of the soak: a mishap, the time until Reknit has healed it or waits for a person, and the verdict.
import { setTimeout as sleep } from 'node:timers/promises';
import { HOSTS, type Host } from '../failover/machines.js';
import type { Report } from '../failover/round.js';
import { drawPlan, mustHeal, type Plan } from './draw.js';
import { type Fate, judgeCopies } from './judge.js';
import { type Aftermath, strike } from './mishaps.js';
import { type CopySite, GIVE_UP_AFTER_MS } from './site.js';

/** Reknit is taken to wait for a person once no condition has changed its state for this long. */
const AT_REST_MS = 20_000;
const PROBE_EVERY_MS = 1000;
/** `status` is a process of its own, so it is asked only this often while a probe shows that the site has not healed. */
const STATUS_EVERY_MS = 10_000;

export interface CopiesReport extends Report {
  /** The site can take another round. */
  readonly isHealed: boolean;
}

interface Scene extends Aftermath {
  readonly site: CopySite;
  readonly plan: Plan;
  readonly beganAt: number;
  readonly approved: string[];
}

interface Outcome {
  readonly complaints: readonly string[];
  readonly fates: Record<Fate, number[]>;
}

/** @param wanted a plan, or the seed to draw one from */
export async function runRound(site: CopySite, wanted: Plan | string): Promise<CopiesReport> {
  const plan = typeof wanted === 'string' ? drawPlan(site.kind, wanted) : wanted;
  const ranked = [site.primary, ...HOSTS.filter((host) => host !== site.primary)];
  const [story, beganAt] = [describe(site, plan, ranked), Date.now()];
  site.machines.note(`round: ${story}`);
  try {
    const scene: Scene = { site, plan, beganAt, approved: [], ...(await strike(site, plan, ranked)) };
    site.boot();
    const outcome = await settle(scene);
    const { served, kept, excused } = outcome.fates;
    const isHealed = outcome.complaints.length === 0;
    site.writes = served;
    const end = `${isHealed ? 'healed' : 'not healed'} after ${Math.round((Date.now() - beganAt) / 1000)} s`;
    return {
      isHealed,
      line: `${story}: ${[end, `${served.length} served`, `${kept.length} kept`, ...scene.approved, ...outcome.complaints.slice(1, 2)].join(', ')}`,
      objections: objectionsTo(outcome, plan),
      figures: {
        healed: Number(isHealed),
        approvals: scene.approved.length,
        'writes kept': kept.length,
        'writes excused': excused.length,
      },
    };
  } catch (error) {
    return { isHealed: false, line: `${story}: failed`, objections: [(error as Error).message], figures: {} };
  }
}

const describe = ({ kind }: CopySite, { mishap, parts, victims, outage, laggard }: Plan, ranked: readonly Host[]): string =>
  [
    `${mishap} of ${parts.join('+')} on ${victims.map((rank) => ranked[rank]).join('+')}`,
    ...(kind === 'store' ? [] : [`primary ${ranked[0]}`]),
    ...(laggard === undefined ? [] : [`${ranked[laggard]} lags`]),
    ...(outage === 'all' ? ['all restart'] : []),
  ].join(', ');

const objectionsTo = ({ complaints, fates: { destroyed, unreported } }: Outcome, plan: Plan): string[] =>
  [
    destroyed.length > 0 && `the writes ${destroyed} lay on a disk, and are destroyed`,
    unreported.length > 0 && `the writes ${unreported} are not served, and nobody was paged about their copy`,
    mustHeal(plan) && complaints.length > 0 && `one bad disk has not healed: ${complaints.join('; ')}`,
  ].filter((objection) => objection !== false);

async function settle(scene: Scene): Promise<Outcome> {
  const { site, plan } = scene;
  const deadline = performance.now() + GIVE_UP_AFTER_MS;
  for (let [before, changedAt, askedAt] = ['', 0, performance.now()]; ;) {
    const probe = await site.write();
    await sleep(PROBE_EVERY_MS);
    const isReplicated = probe !== undefined && (await site.allHave(HOSTS, [probe]));
    const isOver = performance.now() > deadline;
    if (!isReplicated && !isOver && (mustHeal(plan) || performance.now() - askedAt < STATUS_EVERY_MS)) continue;
    const complaints = [...(await site.complaints()), ...(isReplicated ? [] : ['a new write does not reach every host'])];
    if (probe === undefined) await approve(scene);
    askedAt = performance.now();
    const states = [...complaints.map((each) => each.split(':')[0]), ...scene.approved].join();
    if (states !== before) {
      [before, changedAt] = [states, performance.now()];
      site.machines.note(`status: ${complaints.join('; ') || 'healthy'}`);
    }
    const isAtRest = !mustHeal(plan) && performance.now() - changedAt > AT_REST_MS;
    if (complaints.length > 0 && !isAtRest && !isOver) continue;
    const fates = await judge(scene, probe === undefined ? undefined : site.primary);
    if (complaints.length === 0 && !(await site.allHave(HOSTS, fates.served))) complaints.push('a replica lacks served writes');
    // A page may be on its way.
    if (isOver || fates.destroyed.length > 0 || (fates.unreported.length === 0 && (isAtRest || complaints.length === 0)))
      return { complaints, fates };
  }
}

async function judge({ site, disks, recent, approved, beganAt }: Scene, serving: Host | undefined): Promise<Outcome['fates']> {
  const all = [...new Set(disks.flatMap(({ writes }) => writes))];
  const served = serving && (await site.read(serving, all));
  const nameOf = (host: Host): RegExp =>
    new RegExp(site.kind === 'store' ? `^${host}:|\\borders\\b` : `\\bdb-${HOSTS.indexOf(host) + 1}\\b`);
  return judgeCopies({
    disks,
    served,
    declared: site.reknit.isSynchronous ? [] : recent,
    isApproved: approved.length > 0,
    copies:
      served?.length === all.length
        ? []
        : HOSTS.map((host) => ({ name: nameOf(host), writes: site.volumes.writesInFiles(host) })),
    pages: site.openPages(beganAt),
  });
}

/** The operator acts on a page, and only once, because several hosts may each offer their own copy. */
async function approve({ site, plan, approved, beganAt }: Scene): Promise<void> {
  if (site.kind === 'store' || plan.approves !== true || mustHeal(plan) || approved.length > 0) return;
  for (const host of HOSTS.filter((each) =>
    site.openPages(beganAt).some((page) => page.host === each && /^db\b/.test(page.subject)),
  )) {
    const [incident] = await site.reknit.pendingApprovals(host);
    if (incident !== undefined && (await site.reknit.approve(host, incident)))
      return void approved.push(`approved ${incident.id} (${incident.plan?.expectedLoss})`);
  }
}
