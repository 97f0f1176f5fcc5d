// One run of a replicated database behind faults of the network that last for minutes.
import type { Millis } from '@reknit/base';
import type { duePages } from '@reknit/health';
import { PagingRule } from './paging-rule.js';
import { FailoverSite, type FailoverSiteOptions } from './site.js';
import { STORE } from './world.js';

/** Enough for the writes to keep failing for two minutes. */
const FAULTS_FOR_MS: Millis = 160_000;
/** The shortest time that a flapping link is down or up, and how much longer that may be. They lie around a lease. */
const FLAP_MS = { least: 2000, spread: 20_000 };

/** It lasts until the site is healed, or for `FAULTS_FOR_MS`. @param others some of the other hosts, and perhaps the store */
export type LinkFault = (site: FailoverSite, host: string, others: readonly string[]) => void;

export function flap(
  { world }: FailoverSite,
  links: readonly string[],
  { downMs, upMs }: Record<'downMs' | 'upMs', Millis>,
): void {
  for (let atMs = 0; atMs + downMs < FAULTS_FOR_MS; atMs += downMs + upMs)
    for (const link of links) {
      world.after(atMs, () => world.cuts.add(link));
      world.after(atMs + downMs, () => world.cuts.delete(link));
    }
}

export const LINK_FAULTS: Readonly<Record<'blocked port' | 'mute' | 'deaf' | 'flapping link', LinkFault>> = {
  'blocked port': ({ world }, host, others) => {
    for (const other of others) world.blocked.add(`${other}>${host}`);
  },
  mute: (site, host, others) => site.cut(host, others, 'one way'),
  deaf: (site, host, others) => {
    for (const other of others) site.cut(other, [host], 'one way');
  },
  'flapping link': (site, host, others) => {
    const drawMs = (): Millis => FLAP_MS.least + site.world.random.below(FLAP_MS.spread);
    const links = others.flatMap((other) => [`${host}>${other}`, `${other}>${host}`]);
    flap(site, links, { downMs: drawMs(), upMs: drawMs() });
  },
};

const SETUPS: readonly Omit<FailoverSiteOptions, 'seed'>[] = [
  { kind: 'durable', mode: 'sync' },
  { kind: 'durable', mode: 'strict' },
  { kind: 'durable', mode: 'async' },
  { kind: 'restoring' },
  { kind: 'durable', mode: 'strict', hosts: 2 },
];

export interface BadLinksResult extends Pick<PagingRule, 'hasKeptFailing'> {
  readonly violations: readonly string[];
  readonly log: readonly string[];
  /** The time from the first fault until a page was due. */
  readonly pagedAfterMs: Millis | undefined;
}

export async function behindBadLinks(site: FailoverSite, strike: () => void, decide?: typeof duePages): Promise<BadLinksResult> {
  const { world } = site;
  await site.settle();
  const [from, rule] = [world.now, new PagingRule(site, decide)];
  strike();
  await world.run(FAULTS_FOR_MS);
  world.note('all faults end');
  await site.settle();
  const { hasKeptFailing, pagedAt } = rule;
  return { violations: world.violations, log: world.log, hasKeptFailing, pagedAfterMs: pagedAt && pagedAt - from };
}

/** The seed also chooses the kind of database, its mode and its lease. */
export function runBadLinks(seed: number): Promise<BadLinksResult> {
  const site = new FailoverSite({ ...SETUPS[seed % SETUPS.length]!, seed, leaseMs: seed % 2 === 0 ? 10_000 : 3000 });
  const { world, hosts } = site;
  const { random } = world;
  const faults = Object.entries(LINK_FAULTS);
  return behindBadLinks(site, () => {
    for (let left = 1 + random.below(2); left > 0; left--) {
      const [name, fault] = faults[random.below(faults.length)]!;
      const host = (random.chance(0.7) ? site.primary : hosts[random.below(hosts.length)]!).name;
      const others = [STORE, ...hosts.map((each) => each.name)].filter((each) => each !== host && random.chance(0.75));
      world.note(`FAULT: ${name} between ${host} and ${others.join()}`);
      fault(site, host, others);
    }
  });
}
