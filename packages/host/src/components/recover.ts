// Reads `recover:`, which says what may be done about a component: how much (mode), in which order (ladder), how often
// (budget, cooldown), and after which other components (dependsOn).
import { parseLenientDuration } from '@reknit/base';
import { closestWord } from '@reknit/config';
import type { DeclaredCommand } from '@reknit/drivers';
import { ACTIONS, type Action, type Ladder, type Policy, type Rung } from '@reknit/recovery';
import { readCommand } from './commands.js';
import type { Scope } from './templates.js';
import type { Field, Fields } from './yaml-reader.js';

const MODES = ['observe', 'passive', 'active'] as const;
/** The actions that apply to declared processes. The others are for a store. */
const CAN: ReadonlySet<Action> = new Set<Action>([
  'wait',
  'stop',
  'fence',
  'restart',
  'relocate',
  'roll-back',
  'reload',
  'run',
  'page',
]);
const RUNGS_MAX = 16;

export interface PolicyScope extends Scope {
  readonly canReload: boolean;
  readonly component: string;
  readonly instances: number;
  /** The number of spare ports and hosts. */
  readonly placesToMoveTo: number;
}

export type DeclaredPolicy = Policy & {
  /** Each dependency has its position in the file, so that it can be checked against the other components. */
  readonly dependencies: readonly { readonly name: string; readonly field: Field }[];
  /** The command of each `run` in the ladder. */
  readonly runs: readonly DeclaredCommand[];
};

interface LadderScope extends PolicyScope {
  /** Collects the commands as they are read. */
  readonly runs: DeclaredCommand[];
}

export function readPolicy(field: Field, scope: PolicyScope): DeclaredPolicy {
  const fields = field.fields('a map such as { mode: active, ladder: [restart, page], budget: 3 per 10m }');
  const runs: DeclaredCommand[] = [];
  const bare: DeclaredPolicy = {
    mode: 'active',
    dependsOn: [],
    maxConcurrent: 1,
    group: scope.component,
    dependencies: [],
    runs,
  };
  if (fields === undefined) return bare;
  const mode = fields.get('mode').oneOf(MODES) ?? 'active';
  const ladder = readLadder(fields.get('ladder'), { ...scope, runs });
  const budget = readBudget(fields.get('budget'));
  const cooldownMs = fields.get('cooldown').duration({ minMs: 0 });
  const maxConcurrent = fields.get('maxConcurrent').whole(1, scope.instances) ?? 1;
  const dependencies = readNames(fields);
  fields.close();
  return {
    ...bare,
    mode,
    maxConcurrent,
    dependencies,
    dependsOn: dependencies.map(({ name }) => name),
    ...(ladder === undefined ? {} : { ladder }),
    ...(budget === undefined ? {} : { budget }),
    ...(cooldownMs === undefined ? {} : { cooldownMs }),
  };
}

function readNames(fields: Fields): DeclaredPolicy['dependencies'] {
  const field = fields.get('dependsOn');
  const items = field.isList ? field.list('a list') : field.isPresent ? [field] : [];
  return items.flatMap((item) => {
    const name = item.text('the name of a component');
    return name === undefined ? [] : [{ name, field: item }];
  });
}

function readLadder(field: Field, scope: LadderScope): Ladder | undefined {
  if (!field.isPresent) return undefined;
  const items = field.list('a list of actions, mildest first, such as [restart, relocate, page]');
  if (items.length > RUNGS_MAX) field.fail(`has ${items.length} rungs: expected ${RUNGS_MAX} at the most`);
  const rungs = items.map((item) => readRung(item, scope));
  if (!field.isList || rungs.some((rung) => rung === undefined)) return undefined;
  const ladder = rungs.filter((rung) => rung !== undefined);
  refuseEndless(field, ladder);
  return ladder;
}

/** When nothing helps, a human must hear of it. */
function refuseEndless(field: Field, ladder: Ladder): void {
  const pages = ladder.flat().filter((action) => action === 'page').length;
  if (ladder.at(-1)?.at(-1) !== 'page')
    field.fail('has no end: expected page as its last rung, so that a human is asked when nothing helps');
  else if (pages > 1) field.fail('goes on after page: expected page as its last rung only');
}

function readRung(field: Field, scope: LadderScope): Rung | undefined {
  const items = field.isList ? field.list('a list') : [field];
  const actions = items.map((item) => (item.isMap ? readRun(item, scope) : readAction(item, scope)));
  if (actions.length === 0) return field.wrong('an action, or a list of actions');
  return actions.every((action) => action !== undefined) ? actions : undefined;
}

function readRun(field: Field, scope: LadderScope): Action | undefined {
  const command = readCommand(field, scope);
  if (command === undefined) return undefined;
  scope.runs.push(command);
  return 'run';
}

function readAction(field: Field, { placesToMoveTo, canReload }: PolicyScope): Action | undefined {
  const text = field.source?.toLowerCase().replace(/^rollback$/, 'roll-back');
  const action = ACTIONS.find((known) => known === text);
  if (action === undefined) {
    const near = text === undefined ? undefined : closestWord(text, [...CAN]);
    return field.wrong(`${[...CAN].join(', ')}${near === undefined ? '' : ` (did you mean "${near}"?)`}`);
  }
  if (!CAN.has(action)) return field.fail(`is "${action}", which cannot be done to a process: expected ${[...CAN].join(', ')}`);
  if (action === 'run') return field.fail('is "run" without a command: write  { run: [./repair.sh, --now] }');
  if (action === 'reload' && !canReload)
    return field.fail('is "reload", but the component does not say how: add  reload: SIGHUP  or a command beside its  command:');
  if (action === 'relocate' && placesToMoveTo === 0)
    return field.fail(
      'is "relocate", but there is nowhere to move to: list more ports than instances, add  spare: 1 , or more hosts',
    );
  return action;
}

function readBudget(field: Field): Policy['budget'] | undefined {
  const text = field.text('a budget such as "3 per 10m"');
  if (text === undefined) return undefined;
  const found = /^(\d+)(?:\s+(?:per|in)\s+|\s*\/\s*)(\S.*)$/.exec(text);
  const repairs = Number(found?.[1]);
  // "3 per hour" is "3 per 1 hour".
  const withinMs = parseLenientDuration((found?.[2] ?? '').replace(/^(?=[a-z])/i, '1'));
  if (repairs >= 1 && repairs <= 1000 && withinMs !== undefined && withinMs >= 1000) return { repairs, withinMs };
  return field.wrong('so many repairs in a time, such as "3 per 10m"');
}
