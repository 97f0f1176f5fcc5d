import * as v from 'valibot';
import { command, query } from './entry.js';
import { flag, list, oneOf, text, texts } from './fields.js';
import { partOf } from './lookup.js';

export const MOVE_STEP = v.object({
  subject: text(),
  from: text(),
  to: v.optional(text()),
  state: oneOf(
    ['planned', 'waiting', 'moving', 'moved', 'stays', 'failed'],
    '`stays` means that it need not move, and `failed` that it cannot.',
  ),
  detail: text(),
});

const NAME = v.pipe(v.string(), v.nonEmpty());
const ORDER = { by: NAME, dryRun: flag() };
/** The default is the agent's own host. */
const HOST_ORDER = v.object({ ...ORDER, host: v.optional(NAME) });
const REPORT = v.object({
  request: v.object({ id: text(), cause: oneOf(['stop', 'drain', 'rebalance']), by: text() }),
  host: v.optional(text()),
  steps: list(MOVE_STEP),
});

export const MOVE_COMMANDS = {
  /** Answers once the store has the drain. Follow it with `moves`. */
  'drain-host': command({
    input: HOST_ORDER,
    result: REPORT,
    handle: (order, { engine }) => partOf(engine, 'moves').drain(order),
  }),
  'undrain-host': command({
    input: HOST_ORDER,
    result: v.object({ host: text(), wasDrained: flag() }),
    handle: (order, { engine }) => partOf(engine, 'moves').undrain(order),
  }),
  /** Answers once the store has each move. Follow them with `moves`. */
  rebalance: command({
    input: v.object(ORDER),
    result: REPORT,
    handle: (order, { engine }) => partOf(engine, 'moves').rebalance(order),
  }),
  /** Brings a report up to date. Any agent can, also after a restart. */
  moves: query({
    input: REPORT,
    result: REPORT,
    handle: (report, { engine }) => partOf(engine, 'moves').follow(report),
  }),
  /** Says what `stop-all` would hand over. */
  'plan-stop': query({
    input: v.object({}),
    result: list(MOVE_STEP),
    callers: ['socket', 'peer'],
    handle: async (_, { engine }) => (await engine.moves?.planStop()) ?? [],
  }),
  /** Stops the instances of a component on this host until an agent starts again. `stop-all` is expected to follow. */
  'stop-component': command({
    input: v.object({ component: NAME, by: NAME }),
    result: v.object({ remaining: texts() }),
    callers: ['socket', 'peer'],
    async handle({ component, by }, { engine, rollouts }) {
      rollouts.interrupt();
      const subjects = (engine.hostReport()?.subjects ?? []).flatMap((each) =>
        each.component === component ? each.subject : [],
      );
      const outcomes = await engine.remove(subjects, by);
      await engine.whenResigned(component);
      return { remaining: subjects.filter((subject) => outcomes.get(subject) === 'still-there') };
    },
  }),
};
