// What agents and commands learn about declared passwords. It holds no password, and a digest goes only from agent to agent.
import * as v from 'valibot';
import { flag, list, oneOf, text } from '../commands/fields.js';

const USER = v.object({
  user: text(),
  variable: text('the variable that declares its password'),
  state: oneOf(
    ['in-force', 'differs', 'none', 'unknown'],
    'none: the user is missing or has no password; unknown: the server is down, or is a replica that does not stream',
  ),
});

const INSTANCE_PASSWORDS = v.object({
  subject: text(),
  host: v.optional(text()),
  users: list(USER, 'how the passwords that its host declares compare with those of its server'),
  failure: v.optional(text('why they could not be compared')),
});

export const ANSWERED = v.object({
  ...INSTANCE_PASSWORDS.entries,
  component: text(),
  isSettable: flag(),
  areTakenAtStart: flag(),
  /** It covers all its declared passwords. It is slow, and its salt is used once. */
  digest: v.optional(text()),
});

export const PASSWORDS = v.object({
  instances: list(INSTANCE_PASSWORDS),
  hostsAgree: flag('whether all hosts that have answered declare the same passwords'),
  changed: list(v.pick(USER, ['user', 'variable']), 'the passwords that this command has set'),
  outdatedPrograms: v.optional(
    list(
      v.object({ program: text(), variable: text() }),
      'the programs of this host whose env files have another value than one that this command has set',
    ),
  ),
});

export const DIFFERING = list(v.object({ component: text(), users: list(v.pick(USER, ['user', 'variable'])) }));

export type Answered = v.InferOutput<typeof ANSWERED>;
export type PasswordsReport = v.InferOutput<typeof PASSWORDS>;
export type Differing = v.InferOutput<typeof DIFFERING>;
