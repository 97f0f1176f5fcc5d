// A machine that has never been watched may have a dozen old failures. When the watch gets its first channel, each of them gets its
// page as usual, but that goes to nobody, and one message lists them all. The open pages keep a restart from repeating any.
import type { Millis } from '@reknit/base';
import { say } from '@reknit/base/codes';
import type { HumanPage as Page } from '@reknit/model';
import { joinAudiences } from './audience.js';
import { openForCondition } from './openings.js';
import { duePages, isLasting } from './paging.js';
import type { Review } from './review.js';
import { clipped, HEADLINE_MAX, laidOut } from './wording/layout.js';

/** By then the services are found, their failures have lasted, and their causes are known. */
const LOOK_MS: Millis = 20_000;
/** The message must fit the smallest of the chats. */
const LISTED_MAX = 10;
const SUBJECT = 'watch';

/** Returns true once the message is sent, or is not needed. Until then no other failure is paged. */
export function listFirstProblems(review: Review): boolean {
  const { now, conditions, incidents, isStopping } = review.input;
  const since = review.before.firstLookSince ?? now;
  review.memory.firstLookSince = since;
  if (now - since < LOOK_MS || isStopping) return false;
  // These incidents were opened while there was no channel.
  const unpaged = review.memory.open.filter(({ incident }) => incidents.has(incident) && !review.openPages.has(incident));
  const alarms = review.expected.filter((alarm) => !unpaged.includes(alarm));
  const { episodes } = review.memory;
  const due = duePages(episodes, { now, conditions, alarms, isDue: (each) => isLasting(each, episodes, now) });
  const isListed = due.length + listedIn(review).length > 1;
  for (const [lead, ...effects] of due) {
    const earlier = unpaged.find(({ subject, isOutage }) => subject === lead?.id && isOutage === (lead.outage === true));
    if (lead !== undefined) openForCondition(review, lead, effects, { isListed, incident: earlier?.incident });
  }
  if (review.memory.proposals.size > 0) return false;
  const listed = listedIn(review);
  if (listed.length > 0) review.pages.push(pageOfList(review, listed));
  return true;
}

const listedIn = ({ openPages }: Review): readonly Page[] => [...openPages.values()].filter(({ isListed }) => isListed);

/** It is a notice: it has no incident, and no end. */
function pageOfList({ input: { wall: at, host } }: Review, listed: readonly Page[]): Page {
  const { code } = say('page.first-look', { host });
  const audience = joinAudiences(...listed.flatMap(({ audiences = [] }) => audiences));
  const text = wordFirstLook(
    host,
    listed.map(({ text }) => text.split('\n')[0]!),
  );
  const names = { key: `${SUBJECT}/${host}/first-look-${Math.round(at)}`, incident: SUBJECT, subject: SUBJECT };
  return { ...names, at, host, code, alertCode: code, text, next: 'reknit status', audiences: [audience] };
}

/** @param problems one line for each */
export function wordFirstLook(host: string, problems: readonly string[]): string {
  const [headline, ...rows] = laidOut(say('page.first-look', { host }).text, [
    ['to fix', 'mend them, or ignore what does not matter:  reknit watch --ignore NAME'],
    ['more', `reknit status  (on ${host})`],
  ]).split('\n');
  const shown = problems.length > LISTED_MAX ? problems.slice(0, LISTED_MAX - 1) : problems;
  const rest = shown.length < problems.length ? [`and ${problems.length - shown.length} more`] : [];
  return [headline, ...[...shown, ...rest].map((line) => `- ${clipped(line, HEADLINE_MAX)}`), ...rows].join('\n');
}
