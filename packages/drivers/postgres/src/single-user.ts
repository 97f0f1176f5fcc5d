// Runs a server in single-user mode, in which nobody can connect.
import { configFile } from './configuration.js';
import type { Layout } from './layout.js';
import type { Tools } from './tools.js';

interface SingleUser {
  readonly data: string;
  readonly statements: readonly string[];
  readonly settings?: readonly string[];
}

/** No statement reaches a log, and the first error ends the run. */
const SINGLE_USER = [
  'exit_on_error=on',
  'synchronous_commit=local',
  'default_transaction_read_only=off',
  'log_statement=none',
  'log_min_error_statement=panic',
  'log_min_duration_statement=-1',
  'log_destination=stderr',
  'log_line_prefix=',
  'shared_preload_libraries=',
];

/** Runs crash recovery if the data need it, then the statements, and shuts down cleanly. */
export function runSingleUser(tools: Tools, layout: Layout, { data, statements, settings = [] }: SingleUser): Promise<string> {
  const all = [`config_file=${configFile(layout)}`, ...SINGLE_USER, ...settings].flatMap((setting) => ['-c', setting]);
  return tools.run('postgres', ['--single', '-D', data, ...all, 'postgres'], {
    input: statements.map((each) => `${each}\n`).join(''),
  });
}
