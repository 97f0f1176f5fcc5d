// Declares the scratch database of a drill: three instances on the loopback, with a password that nobody else knows.
import { randomBytes } from 'node:crypto';
import { chmodSync, mkdirSync, readFileSync, realpathSync, statSync, writeFileSync } from 'node:fs';
import { dirname, join } from 'node:path';
import type { ProcessComponent } from '@reknit/kinds';
import { readSettingsFile } from '@reknit/operations/cluster';
import { invalidError } from '@reknit/operations/common';
import { freePortBlock } from '../../kit/index.js';
import type { DatabaseSubject } from '../subjects.js';
import { DATABASES, type Database } from './databases.js';

export const COMPONENT = 'db';

const INSTANCES = 3;

export interface Declared {
  readonly components: readonly ProcessComponent[];
  /** The port of each instance. */
  readonly ports: ReadonlyMap<string, number>;
  readonly password: string;
}

/** @throws OperationError */
export async function declareDatabase(kind: DatabaseSubject, dataDir: string): Promise<Declared> {
  const { needsUser, passwordVariables } = DATABASES[kind];
  const isRoot = process.geteuid?.() === 0;
  const user = needsUser && isRoot ? serverUser() : undefined;
  const directory = join(dataDir, 'database');
  const password = randomBytes(16).toString('hex');
  const port = await freePortBlock(INSTANCES);
  if (user !== undefined) requireReachable(dirname(dataDir), user);
  mkdirSync(directory, { recursive: true, mode: 0o700 });
  if (user !== undefined) for (const each of [dataDir, directory]) chmodSync(each, 0o711);
  writeFileSync(join(directory, 'db.env'), passwordVariables.map((name) => `${name}=${password}\n`).join(''), { mode: 0o600 });
  const file = join(directory, 'reknit.yaml');
  // Root's Redis stays root, so that the drill runs in any directory. Only this process knows its password.
  writeFileSync(file, fileOf(DATABASES[kind], port, user ?? (isRoot ? 'root' : undefined)));
  const ports = new Map(Array.from({ length: INSTANCES }, (_, at) => [`${COMPONENT}-${at + 1}`, port + at]));
  return { components: (await readSettingsFile(file)).components, ports, password };
}

/** The budget lets all rounds run without an approval, and the short soak keeps them short. */
const fileOf = ({ driver, hasBackup }: Database, port: number, user: string | undefined): string => `cluster: {}
components:
  ${COMPONENT}:
    driver: ${driver}
    instances: ${INSTANCES}
    ports: ${port}
    data: \${subject}
    envFile: db.env
    replication: { budget: 10000 }
    verify:
      - { soak: 1s }
${hasBackup ? '    backup: backup\n' : ''}${user === undefined ? '' : `    user: ${user}\n`}`;

const serverUser = (): string => (/^postgres:/m.test(readFileSync('/etc/passwd', 'utf8')) ? 'postgres' : 'nobody');

/** The drill opens only its own directory to the server's user. */
function requireReachable(directory: string, user: string): void {
  const stats = statSync(directory, { throwIfNoEntry: false });
  if (stats === undefined) mkdirSync(directory, { recursive: true, mode: 0o755 });
  for (let path = realpathSync(directory); path !== '/'; path = dirname(path))
    if ((statSync(path).mode & 0o001) === 0)
      throw invalidError(
        `PostgreSQL runs as the user ${user}, who cannot enter ${path}`,
        'name another directory, for example with  --data /var/tmp/drill',
      );
}
