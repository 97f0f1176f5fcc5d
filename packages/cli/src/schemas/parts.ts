// What the schemas of several commands share.
import { CODED, described, flag, integer, list, number, oneOf, text, texts } from '@reknit/host/commands';
import * as v from 'valibot';

type Fields<Entries extends v.ObjectEntries> = v.InferOutput<v.ObjectSchema<Entries, undefined>>;

const STABILITY = 'Later versions may add fields; none is removed or changes its meaning while `format` stays the same.';

export const FORMAT = { format: v.literal(1) };

export const titled = <Value>(title: string, description: string, schema: v.GenericSchema<Value>): v.GenericSchema<Value> =>
  v.pipe(schema, v.title(title), v.description(`${description} ${STABILITY}`.trim()));

/** The whole answer of a command. */
export const document = <Entries extends v.ObjectEntries>(
  title: string,
  description: string,
  entries: Entries,
): v.GenericSchema<Fields<typeof FORMAT & Entries>> => titled(title, description, object({ ...FORMAT, ...entries }));

/** The answer of one of several subcommands that share a schema. */
export const subcommand = <const Name extends string, Entries extends v.ObjectEntries>(name: Name, entries: Entries) =>
  v.object({ ...FORMAT, command: v.literal(name), ...entries });

/** One kind of line of a command that keeps running. */
export const line = <const Kind extends string, Entries extends v.ObjectEntries>(kind: Kind, entries: Entries) =>
  v.object({ kind: v.literal(kind), ...entries });

export const object = <Entries extends v.ObjectEntries>(
  entries: Entries,
  description?: string,
): v.GenericSchema<Fields<Entries>> => described(v.object(entries) as v.GenericSchema<Fields<Entries>>, description);

export const rows = <Entries extends v.ObjectEntries>(
  entries: Entries,
  description?: string,
): v.GenericSchema<readonly Fields<Entries>[]> => list(object(entries), description);

/** Makes each of these fields optional. */
export const optionals = <Entries extends v.ObjectEntries>(entries: Entries) => v.partial(v.object(entries)).entries;

export const TIME = integer('milliseconds since 1970');
export const PID = v.nullable(integer());
export const PROTOCOL = oneOf(['raft', 'paxos', 'zab']);
export const MEMBER_ROLE = oneOf(['leader', 'follower', 'learner', 'no leader', 'unreachable', 'removed']);
export const INSTANCE = {
  name: text(),
  pid: PID,
  state: text('what its supervisor is doing; `health` says whether it is well'),
  health: v.optional(
    v.object({
      state: oneOf([
        'running',
        'degraded',
        'down',
        'starting',
        'stopping',
        'stopped',
        'finished',
        'elsewhere',
        'removed',
        'unknown',
      ]),
      reason: v.optional(v.object({ text: text(), ...CODED, next: v.optional(text('the command to type')) })),
      since: number('when this state began, in milliseconds since the epoch'),
      affectsUsers: flag('clients that turn to this instance fail now'),
      clients: v.optional(oneOf(['serves', 'fails-some', 'fails-all'], 'how it treats its clients, if any were seen')),
      ownState: v.optional(
        oneOf(['running', 'degraded'], 'the state without its failing clients, by which repairs and rollouts go'),
      ),
      heldBy: v.optional(object({ text: text(), ...CODED }, 'what holds its repair back')),
    }),
  ),
  address: v.nullable(text()),
};
export const PLAN = v.nullable(
  object(
    { id: text(), what: text(), phase: oneOf(['planned', 'catching up', 'stopping']), missing: texts() },
    'the change of members or protocol that is under way',
  ),
);

export const UNSAFE = v.optional(
  rows(
    { component: v.nullable(text()), text: text('the field, the harm and the cure') },
    'Deployed settings that a new or changed declaration is refused for. It is absent if there are none.',
  ),
);
export const RELEASE = {
  component: text(),
  name: text(),
  path: text(),
  withdrawn: v.optional(object({ by: v.optional(text('absent if its own deploy was undone')), at: number() })),
};
export const DEPLOYED_RELEASE = {
  ...RELEASE,
  link: v.optional(text('the cwd that led there')),
  by: text('who deployed it'),
  at: number(),
  revision: integer(),
};
