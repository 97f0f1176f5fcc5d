// What several instances show only side by side: a wrong clock, the caller that uses up a service, and how a failing instance
// differs from its healthy siblings.
import { type Said, say } from '@reknit/base/codes';
import type { CauseEvidence, RootCause } from '@reknit/model';
import { describeOffset, isSkewed } from '../causes/catalogue/host.js';
import { describeSpan, system } from '../causes/cause-entry.js';
import { likely, nameOf, usesAny, type Witness } from './links.js';

/** These checksums have fixed names, so a host that withholds text still gives them. The last two sum up the named ones. */
export const SETTING_GROUPS: readonly string[] = ['release', 'command', 'env', 'files'];
const NAMES_MAX = 5;
const CONNECTIONS_MIN = 4;
/** The largest of the callers that were asked may still be a small one. */
const SHARE_MIN = 1 / 4;

/** The callers of an instance bring these about. */
export const OF_CALLERS: ReadonlySet<string> = new Set([
  'database-connections',
  'database-lock',
  'descriptors-exhausted',
  'overloaded',
  'pool-exhausted',
  'slow-query',
]);

/** The instance that rejects a time stamp need not be the one whose clock is wrong. */
export function wrongClockAmong(all: readonly Witness[]): RootCause | undefined {
  const wrong = all.find(({ signs }) => isSkewed(signs.clockOffsetMs));
  const complainer = all.find(({ signs }) => signs.clues.includes('clock-skew'));
  if (wrong === undefined || complainer === undefined) return undefined;
  const summary = say('cause.clock-skew.host', {
    host: wrong.place.host,
    offset: describeOffset(wrong.signs.clockOffsetMs ?? 0),
  });
  return { ...likely('clock-skew', summary, say('fix.clock-skew')), evidence: complainer.cause?.evidence.slice(0, 1) ?? [] };
}

export interface Consumer {
  readonly component: string;
  readonly told: Said;
}

/** Names the instance that holds the lock, or most of the connections. */
export function consumerOf(root: Witness, { name }: RootCause, others: readonly Witness[]): Consumer | undefined {
  const uses = others
    .flatMap((user) => user.leads.filter(({ subject }) => subject === root.place.subject).map((lead) => ({ user, lead })))
    .sort((a, b) => b.lead.connections - a.lead.connections);
  if (name === 'database-lock' || name === 'slow-query') {
    const holder = uses.find(({ lead }) => usesAny(lead, root.signs.sessions?.blocking));
    return (
      holder && { component: holder.user.place.component, told: say('evidence.lock-owner', { instance: nameOf(holder.user) }) }
    );
  }
  const [most] = uses;
  const least = Math.max(CONNECTIONS_MIN, SHARE_MIN * (root.signs.clients ?? 0));
  if (most === undefined || most.lead.connections < least) return undefined;
  const told = say('evidence.consumer', { instance: nameOf(most.user), count: most.lead.connections });
  return { component: most.user.place.component, told };
}

export const changeOf = (witness: Witness): readonly CauseEvidence[] =>
  witness.signs.changedMs === undefined
    ? []
    : [{ source: 'history', ...say('evidence.changed', { what: nameOf(witness), age: describeSpan(witness.signs.changedMs) }) }];

const peersOf = ({ leads }: Witness): string =>
  leads
    .flatMap(({ subject, isKnown }) => (isKnown ? subject : []))
    .sort()
    .join(', ');

/** A difference counts only where the healthy siblings agree. The host alone is too weak to be a cause. */
export function compareWithSiblings(
  own: Witness,
  siblings: readonly Witness[],
): { readonly cause?: RootCause; readonly evidence: readonly CauseEvidence[] } {
  const [first] = siblings;
  if (first === undefined) return { evidence: [] };
  const differs = (read: (each: Witness) => string | undefined): boolean =>
    siblings.every((each) => read(each) === read(first)) && read(own) !== read(first);
  const names = own.signs.settings && first.signs.settings ? Object.keys({ ...own.signs.settings, ...first.signs.settings }) : [];
  const hasNames = [own, ...siblings].every(({ signs }) => Object.keys(signs.settings ?? {}).length > SETTING_GROUPS.length);
  const compared = names.filter((name) => (hasNames ? name !== 'env' && name !== 'files' : SETTING_GROUPS.includes(name)));
  const settings = compared.filter((name) => differs(({ signs }) => signs.settings?.[name])).slice(0, NAMES_MAX);
  const hasOtherPeers = differs(peersOf) && peersOf(own) !== '' && peersOf(first) !== '';
  const strong = [
    ...settings,
    ...(hasOtherPeers ? [say('term.other-peers', { own: peersOf(own), theirs: peersOf(first) })] : []),
  ];
  const what = [...strong, ...(siblings.every(({ place }) => place.host !== own.place.host) ? [say('term.its-host')] : [])];
  const healthy = siblings.map(nameOf);
  const evidence = what.length === 0 ? [] : [system(say('evidence.siblings', { healthy, what }))];
  if (strong.length === 0) return { evidence };
  const cause = likely('instance-differs', say('cause.instance-differs', { what: strong }), say('fix.instance-differs'));
  return { cause: { ...cause, location: 'deployment' }, evidence };
}
