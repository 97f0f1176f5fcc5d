// The field `databases` of `driver: postgres`: a list of names, or a map that also names owners and their passwords.
import * as v from 'valibot';
import { SUPERUSER } from './names.js';

interface DatabaseEntry {
  readonly owner?: string | undefined;
  readonly passwordVariable?: string | undefined;
}

export type DatabasesField = Readonly<Record<string, DatabaseEntry>>;

export interface DeclaredDatabase {
  readonly name: string;
  readonly owner: string;
  /** The variable of the component's environment that holds the password of a new owner. */
  readonly passwordVariable: string;
}

/** Each is a copy of the template, of about 8 MB, and the primary creates them one after the other. */
const DATABASES_MAX = 1000;

const NAME = 'expected a name of at most 63 letters, digits, _ and -, such as shop';
const FORMS = 'expected a list of names such as [shop], or a map such as { shop: { owner: app } }';

const nameBut = (reserved: RegExp): v.GenericSchema<string> =>
  v.pipe(
    v.string(NAME),
    v.regex(/^[A-Za-z_][\w-]{0,62}$/, NAME),
    v.check((name) => !reserved.test(name), 'PostgreSQL or Reknit uses this name: choose another'),
  );

const RESERVED_ROLE = /^(pg_|reknit_)|^(public|none)$/;
const databaseName = nameBut(/^(postgres|template[01]|replication|__proto__|constructor|prototype)$/);

const entry = v.nullish(
  v.strictObject(
    {
      owner: v.optional(nameBut(RESERVED_ROLE)),
      passwordVariable: v.optional(
        v.pipe(v.string(), v.regex(/^[A-Z_][A-Z0-9_]*$/, 'expected the name of a variable, such as SHOP_PASSWORD')),
      ),
    },
    'expected a map with owner, passwordVariable or both',
  ),
  {},
);

const names = v.pipe(
  v.array(databaseName),
  v.transform((all): DatabasesField => Object.fromEntries(all.map((name) => [name, {}]))),
);

export const DATABASES: v.GenericSchema<unknown, DatabasesField> = v.pipe(
  v.lazy(
    (given): v.GenericSchema<unknown, DatabasesField> => (Array.isArray(given) ? names : v.record(databaseName, entry, FORMS)),
  ),
  v.rawCheck(({ dataset, addIssue }) => {
    if (!dataset.typed) return;
    const all = declaredDatabases({ databases: dataset.value });
    if (all.length > DATABASES_MAX) return addIssue({ message: `expected ${DATABASES_MAX} databases at the most` });
    for (const { name, owner, passwordVariable } of all) {
      if (owner === name && RESERVED_ROLE.test(owner))
        addIssue({ message: `no role can be named ${name}: give it another owner` });
      if (all.find((other) => other.owner === owner)?.passwordVariable !== passwordVariable)
        addIssue({ message: `${owner} has two passwords: give its databases the same passwordVariable` });
    }
  }),
);

export const declaredDatabases = ({
  databases = {},
}: {
  readonly databases?: DatabasesField | undefined;
}): readonly DeclaredDatabase[] =>
  Object.entries(databases).map(([name, { owner = name, passwordVariable }]) => ({
    name,
    owner,
    passwordVariable: passwordVariable ?? `${owner.toUpperCase().replaceAll('-', '_')}_PASSWORD`,
  }));

/** @throws with cause and cure */
export function ownerPassword(
  { name, owner, passwordVariable }: DeclaredDatabase,
  env: Readonly<Record<string, string>>,
): string {
  const password = env[passwordVariable] ?? '';
  if (password !== '') return password;
  throw new Error(
    `${passwordVariable} is not set, which is the password of ${owner}, the owner of ${name}: add it to the file that  envFile:  names`,
  );
}

/** @throws with cause and cure */
export function requireOwnerPasswords(
  settings: Parameters<typeof declaredDatabases>[0],
  env: Readonly<Record<string, string>>,
): void {
  for (const database of declaredDatabases(settings)) if (database.owner !== SUPERUSER) ownerPassword(database, env);
}
