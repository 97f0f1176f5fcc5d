// Compares and sets the passwords of the database instances on this host.
import { attempt, messageOf } from '@reknit/base';
import { slowDigest, subjectsOf } from '@reknit/config';
import type { ProcessComponent } from '@reknit/kinds';
import { envFileEntries, instantiate } from '@reknit/launch';
import type { InstancePasswords } from '@reknit/programs';
import { AgentError } from '../agent-error.js';
import type { ApplyAnswer } from '../desired/rollout.js';
import type { Answered, PasswordsReport } from './reports.js';

/** Without a component it is about all databases, and without a salt no digest is made. */
export interface Question {
  readonly component?: string | undefined;
  readonly salt?: string | undefined;
}

/** The digest is the one that the hosts have agreed on. */
export interface SetOrder {
  readonly subject: string;
  readonly salt: string;
  readonly digest: string;
}

interface Machine {
  readonly components: () => readonly ProcessComponent[];
  /** @throws if an env file is not usable */
  readonly passwordsOf: (subject: string) => InstancePasswords;
}

const digestOf = ({ declared }: InstancePasswords, salt: string): string =>
  slowDigest(JSON.stringify(declared.map(({ user, password }) => [user, password]).toSorted()), `reknit passwords ${salt}`);

/** A program gets it as a whole value, in a URL, or in a connection string. */
const holds = (value: string, password: string): boolean =>
  value === password ||
  [password, encodeURIComponent(password)].some((each) => value.includes(`:${each}@`) || value.includes(`password=${each}`));

/** The variable has the name of that password, or is a URL with that user. */
const isMeantFor = (
  [name, value]: readonly [string, string],
  { user, variable }: InstancePasswords['declared'][number],
): boolean => name === variable || value.includes(`://${user}:`);

export class OwnPasswords {
  readonly #machine: Machine;

  constructor(machine: Machine) {
    this.#machine = machine;
  }

  answer({ component, salt }: Question): Promise<readonly Answered[]> {
    const asked = this.#instances().filter((each) => (component ?? each.component) === each.component);
    return Promise.all(asked.map((each) => this.#answerFor(each, salt)));
  }

  /** @throws AgentError */
  async set({ subject, salt, digest }: SetOrder): Promise<void> {
    try {
      if (!this.#instances().some((each) => each.subject === subject)) throw new Error('it is no database of this host');
      const passwords = this.#machine.passwordsOf(subject);
      if (digestOf(passwords, salt) !== digest) throw new Error('its env file has just changed: run the command again');
      await passwords.set();
    } catch (error) {
      throw new AgentError('refused', `the passwords of ${subject} cannot be set: ${messageOf(error)}`);
    }
  }

  /** No rollback restores an env file, so a program that is restarted with a password before its server has it would stay shut out. */
  async findObstacle(next: readonly ProcessComponent[], { changes }: ApplyAnswer): Promise<string | undefined> {
    const rereading = next.filter(({ name, envFiles = [] }) =>
      changes.some(({ component, causes }) => component === name && causes.some((cause) => envFiles.includes(cause))),
    );
    if (rereading.length === 0) return undefined;
    const unset = (await Promise.all(this.#instances().map((each) => this.#unsetOf(each)))).flat();
    for (const program of rereading) {
      const entries = envFileEntries(instantiate(program, { instance: 1, port: program.ports[0] }));
      const found = unset.find(({ password }) => password !== '' && entries.some(([, value]) => holds(value, password)));
      if (found !== undefined)
        return `${program.name} would get the value of ${found.variable}, which is not the password of ${found.user} in ${found.component}; first run  reknit passwords ${found.component} --set , or correct the env file`;
    }
    return undefined;
  }

  /** Returns the programs whose env files lack the declared password of one of these users. */
  outdatedPrograms(component: string, users: readonly string[]): NonNullable<PasswordsReport['outdatedPrograms']> {
    const own = this.#instances().find((each) => each.component === component);
    const declared = attempt(() => this.#machine.passwordsOf(own!.subject).declared) ?? [];
    const changed = declared.filter(({ user }) => users.includes(user));
    return this.#machine.components().flatMap((program) => {
      if (program.replication !== undefined) return [];
      const entries = attempt(() => envFileEntries(instantiate(program, { instance: 1, port: program.ports[0] }))) ?? [];
      return [...new Map(entries)]
        .filter((entry) => changed.some((each) => isMeantFor(entry, each) && !holds(entry[1], each.password)))
        .map(([variable]) => ({ program: program.name, variable }));
    });
  }

  #instances(): readonly Pick<Answered, 'component' | 'subject'>[] {
    const databases = this.#machine.components().filter(({ replication }) => replication !== undefined);
    return databases.flatMap((each) => subjectsOf(each).map((subject) => ({ component: each.name, subject })));
  }

  /** A server that does not answer still has a host that declares passwords, so that one has a digest too. */
  async #answerFor(names: Pick<Answered, 'component' | 'subject'>, salt: string | undefined): Promise<Answered> {
    let known: Answered = { ...names, users: [], isSettable: false, areTakenAtStart: false };
    try {
      const passwords = this.#machine.passwordsOf(names.subject);
      known = { ...known, areTakenAtStart: passwords.areTakenAtStart, digest: salt && digestOf(passwords, salt) };
      return { ...known, ...(await passwords.compare()) };
    } catch (error) {
      return { ...known, failure: messageOf(error) };
    }
  }

  /** The rollout itself gives a server the passwords that it takes at its start. */
  async #unsetOf({ component, subject }: Pick<Answered, 'component' | 'subject'>) {
    const passwords = attempt(() => this.#machine.passwordsOf(subject));
    if (passwords === undefined || passwords.areTakenAtStart) return [];
    const { users = [] } = (await passwords.compare().catch(() => undefined)) ?? {};
    return passwords.declared.flatMap((each, at) => (users[at]?.state === 'differs' ? [{ component, ...each }] : []));
  }
}
