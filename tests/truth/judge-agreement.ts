// Checks that `status`, `why`, the dashboard and the open pages of one host never contradict each other. Pure. It needs no samples:
// whichever of them is right, a person who reads two cannot tell.
import { openPages, seconds, type Timeline, type Violation } from './timeline.js';
import type { History, View } from './world.js';

/** A page stays open for two minutes after a restart that may not have removed its cause. */
const PAGE_OUTLASTS_MS = 150_000;

export function judgeAgreement({ history }: Timeline): Violation[] {
  return (history.views ?? []).flatMap((view) =>
    [...ofHeadlines(view), ...ofInstances(view), ...ofArrival(view, history), ...ofOpenPages(view, history)].map(
      (text): Violation => ({ kind: 'contradiction', at: view.at, text: `on ${view.host}, ${text}` }),
    ),
  );
}

function ofHeadlines({ status: { health }, why, dashboard }: View): string[] {
  return [
    ...(why.isQuiet && health !== 'healthy' ? [`why says "all quiet", and status says ${health}`] : []),
    ...(dashboard.isWell === (health === 'healthy')
      ? []
      : [`the dashboard says that all is ${dashboard.isWell ? '' : 'not '}well, and status says ${health}`]),
  ];
}

function ofInstances({ status, why, dashboard }: View): string[] {
  return Object.entries(status.instances).flatMap(([subject, word]) => {
    const shown = dashboard.instances[subject];
    const others = { why: why.instances[subject], 'the dashboard': shown === 'fenced' ? 'down' : shown };
    const texts = Object.entries(others).flatMap(([who, other]) =>
      other === undefined || other === word ? [] : `${who} calls it ${other}`,
    );
    const own = status.conditions.find(
      ({ id }) => id === `component/${subject.replace(/-\d+$/, '')}` || id === `member/${subject}`,
    );
    const isInOrder = ['running', 'finished', 'elsewhere', 'removed'].includes(word);
    if (!isInOrder && why.isQuiet) texts.push('why says "all quiet"');
    // During a move the condition goes by the host that has come further.
    if (!isInOrder && own?.state === 'ok' && !status.alsoElsewhere.includes(subject)) texts.push(`calls ${own.id} ok`);
    // The replicas of a database run while it has no primary.
    if (word === 'running' && own?.state === 'down' && !own.isDatabase) texts.push(`calls ${own.id} down`);
    return texts.map((text) => `status calls ${subject} ${word}, and ${text}`);
  });
}

function ofArrival({ at, page, status }: View, { pages }: History): string[] {
  const own = status.conditions.find(({ id }) => id === page?.conditions?.[0]);
  if (page?.outage !== true || own === undefined) return [];
  if (!page.resolved) return own.state === 'ok' ? [`a page reports an outage, and status calls ${own.id} ok`] : [];
  const isStillPaged = openPages(pages, at).some(({ conditions }) => conditions?.includes(own.id));
  return own.outage && !own.expected && !isStillPaged ? [`a page is resolved, and status says that ${own.id} serves nobody`] : [];
}

function ofOpenPages({ at, host }: View, { views = [], pages }: History): string[] {
  const own = views.filter((each) => each.host === host && each.at <= at);
  const first = own.findLastIndex((each) => each.at <= at - PAGE_OUTLASTS_MS);
  const isCalm = ({ status }: View): boolean =>
    status.health === 'healthy' && status.conditions.every(({ unsteady }) => !unsteady);
  if (first === -1 || !own.slice(first).every(isCalm)) return [];
  return openPages(pages, at)
    .filter((page) => page.host === host && page.conditions !== undefined && page.receivedAt <= own[first]!.at)
    .map(({ text }) => `status has said healthy for ${seconds(at - own[first]!.at)}, and this page is open: ${text}`);
}
