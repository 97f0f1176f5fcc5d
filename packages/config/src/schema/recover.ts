// `recover:` says what may be done about a component: how much (mode), in which order (ladder), how often (budget, cooldown),
// and after which other components (dependsOn).
import { parseLenientDuration } from '@reknit/base';
import { ACTIONS, type Action } from '@reknit/model';
import * as v from 'valibot';
import { type DeclaredCommand, timedCommand } from './commands.js';
import { didYouMean, duration, oneOf, text, whole } from './scalars.js';
import { convert, defined, either, field, inOrder, list, map, named, oneOrMany, type Schema } from './schema.js';
import * as stored from './stored-form.js';

/** One machine is not expected to run more instances of one program. */
export const INSTANCES_MAX = 100;
const RUNGS_MAX = 16;
/** The actions that apply to declared components. The others are for a store. */
const CAN: readonly Action[] = ['wait', 'stop', 'fence', 'restart', 'relocate', 'roll-back', 'reload', 'run', 'page'];

const action: Schema<Action> = {
  expected: CAN.join(', '),
  shape: v.picklist([...CAN.filter((each) => each !== 'run'), 'throttle', 'compact', 'rebuild']),
  read(given, { canReload, sparePorts = 0, hosts = [], kindActions = [] }) {
    const known = [...CAN, ...kindActions];
    const word = given.source?.toLowerCase().replace(/^rollback$/, 'roll-back');
    const found = ACTIONS.find((each) => each === word);
    if (found === undefined) return given.wrong(`${known.join(', ')}${didYouMean(given, known)}`);
    if (!known.includes(found))
      return given.fail(`is "${found}", which cannot be done to a process: expected ${known.join(', ')}`);
    if (found === 'run') return given.fail('is "run" without a command: write  { run: [./repair.sh, --now] }');
    if (found === 'reload' && !canReload)
      return given.fail(
        'is "reload", but the component does not say how: add  reload: SIGHUP  or a command beside its  command:',
      );
    if (found === 'relocate' && sparePorts === 0 && hosts.length <= 1)
      return given.fail(
        'is "relocate", but there is nowhere to move to: list more ports than instances, add  spare: 1 , or more hosts',
      );
    return found;
  },
};

const step = named('action', either<Action | DeclaredCommand>({ other: action, map: timedCommand }));

const rung = convert(oneOrMany(step, { min: 1 }), (steps, given) => {
  if (!given.isList) return steps;
  if (given.items.length === 0) return given.wrong('an action, or a list of actions');
  return steps.length === given.items.length ? steps : undefined;
});

const ladder = convert(
  list('a list of actions, mildest first, such as [restart, relocate, page]', rung, { min: 1, max: RUNGS_MAX, noun: 'rungs' }),
  (rungs, given) => {
    if (rungs.length < given.items.length) return undefined;
    const steps = rungs.flat();
    if (steps.at(-1) !== 'page')
      given.fail('does not end with page: expected page as its last rung, so that an operator is called when nothing helps');
    else if (steps.indexOf('page') < steps.length - 1) given.fail('continues after page: expected page as its last rung only');
    return rungs;
  },
);

const BUDGET = /^(\d+)(?:\s+(?:per|in)\s+|\s*\/\s*)(\S.*)$/;
const budget = {
  ...convert(text('a budget such as "3 per 10m"'), (source, given) => {
    const [, count, time = ''] = BUDGET.exec(source) ?? [];
    const repairs = Number(count);
    // "3 per hour" is "3 per 1 hour".
    const withinMs = parseLenientDuration(time.replace(/^(?=[a-z])/i, '1')) ?? 0;
    if (repairs >= 1 && repairs <= 1000 && withinMs >= 1000) return { repairs, withinMs };
    return given.wrong('a number of repairs per period, such as "3 per 10m"');
  }),
  shape: v.pipe(v.string(), v.regex(BUDGET)),
};

const upToInstances: Schema<number> = {
  ...whole(1, INSTANCES_MAX),
  read: (given, scope) => whole(1, scope.instances ?? 1).read(given, scope),
};

export const recover = convert(
  map('a map such as { mode: active, ladder: [restart, page], budget: 3 per 10m }', {
    mode: field(
      oneOf(['observe', 'passive', 'active']),
      '`observe` only reports, and is the default of a unit or a container. `passive` waits for `reknit approve`.',
      {
        default: 'active',
      },
    ),
    ladder: field(
      ladder,
      'Actions, mildest first, ending with `page`. A nested list is one rung. By default the diagnosis chooses.',
    ),
    budget: field(budget, 'Repairs and restarts per time, such as `3 per 10m`. Then only an operator starts it again.'),
    cooldown: field(duration({ minMs: 0 }), 'The pause before another repair of the same severity.', { as: 'cooldownMs' }),
    maxConcurrent: field(upToInstances, 'The number of instances under repair at a time.', { default: 1 }),
    dependsOn: field(
      oneOrMany(text('the name of a component')),
      'Components, or `store`. They start first and are repaired first.',
      {
        default: [],
      },
    ),
  }),
  ({ ladder: rungs, ...rest }, _, { component = '' }) => {
    const actions = rungs?.map((steps) => steps.map((each): Action => (typeof each === 'string' ? each : 'run')));
    const policy = { group: component, ...defined({ ladder: actions }), ...rest };
    return {
      policy: inOrder(policy, 'mode', 'dependsOn', 'maxConcurrent'),
      runs: (rungs ?? []).flat().filter((each) => typeof each !== 'string'),
    };
  },
  // This is the form of `policy`.
  stored.changing({
    group: stored.text,
    ladder: v.optional(stored.list(stored.list(v.picklist(ACTIONS, stored.expected('an action'))))),
  }),
);
