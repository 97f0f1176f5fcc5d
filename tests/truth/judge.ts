// Decides whether Reknit told the truth and did no harm in a recorded run. Pure. tests/truth/README.md lists the
// rules.
import { describeStep } from './faults.js';
import { judgeAgreement } from './judge-agreement.js';
import { judgeClients } from './judge-clients.js';
import { judgeCommands } from './judge-commands.js';
import { judgeHarm } from './judge-harm.js';
import { judgeMoves } from './judge-moves.js';
import { judgePages } from './judge-pages.js';
import { judgeStatuses } from './judge-status.js';
import { judgeUpstreams } from './judge-upstreams.js';
import { judgeShapes } from './page-shape.js';
import { seconds, Timeline, type Violation } from './timeline.js';
import type { History } from './world.js';

export function judge(history: History): Violation[] {
  const timeline = new Timeline(history);
  return [
    ...judgeStatuses(timeline),
    ...judgeAgreement(timeline),
    ...judgePages(timeline),
    ...judgeShapes(history),
    ...judgeClients(timeline),
    ...judgeCommands(timeline),
    ...judgeHarm(timeline),
    ...judgeMoves(timeline),
    ...judgeUpstreams(timeline),
  ].toSorted((left, right) => left.at - right.at);
}

/** The steps, changes of reality, pages and violations of a run, one a line in the order of time. */
export function transcriptOf(history: History, violations: readonly Violation[]): string[] {
  const timeline = new Timeline(history);
  const realities = history.samples.map(({ to, serving, stored, data }) => {
    const instances = Object.entries(serving).map(([instance, host]) => `${instance}@${host}`);
    const held = data === undefined ? '' : `; ${data.primary ?? 'the data'}: ${data.serves}, copies: ${data.copies.length}`;
    return {
      at: to,
      text: `true: store ${stored ? 'up' : 'down'}, serving ${instances.toSorted().join(' ') || 'nothing'}${held}`,
    };
  });
  const events = [
    ...history.steps.map(({ from, step }) => ({ at: from, text: `STEP ${describeStep(step)}` })),
    ...history.steps.flatMap(({ to, step, succeeded }) =>
      succeeded === undefined ? [] : { at: to, text: `${step.kind} has ${succeeded ? 'succeeded' : 'failed'}` },
    ),
    ...realities.filter(({ text }, at) => text !== realities[at - 1]?.text),
    ...changesForClients(history),
    ...timeline.restores.map(({ from, text }) => ({ at: from, text: `true: ${text}` })),
    ...history.pages.map(({ receivedAt, host, conditions, subject, resolved, text }) => ({
      at: receivedAt,
      text: `${resolved ? 'resolution' : 'page'} from ${host} for ${conditions ?? subject}: ${text}`,
    })),
    ...violations.map(({ at, kind, text }) => ({ at, text: `✗ ${kind}: ${text}` })),
  ];
  const start = history.samples[0]?.from ?? 0;
  return events
    .toSorted((left, right) => left.at - right.at)
    .map(({ at, text }) => `${seconds(at - start).padStart(7)}  ${text}`);
}

function changesForClients({ requests = [] }: History): { at: number; text: string }[] {
  const last = new Map<string, boolean>();
  return requests
    .toSorted((left, right) => left.from - right.from)
    .flatMap(({ from, host, component, isServed }) => {
      const client = `${component} on ${host}`;
      if (last.get(client) === isServed || (!last.has(client) && !isServed)) return [];
      const isFirst = !last.has(client);
      last.set(client, isServed);
      return isFirst ? [] : { at: from, text: `true: the client of ${client} ${isServed ? 'is served' : 'fails'}` };
    });
}
