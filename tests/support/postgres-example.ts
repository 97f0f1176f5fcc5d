// Runs examples/postgres under `reknit up`, on free ports.
import { execFile } from 'node:child_process';
import fs from 'node:fs';
import { join } from 'node:path';
import { promisify } from 'node:util';
import { onTestFinished } from 'vitest';
import { findBinaries } from '../../packages/drivers/postgres/src/tools.js';
import { freePortBlock } from './ports.js';
import { ACCOUNT, isRoot, scratch } from './postgres-servers.js';
import { type Status, Workbench } from './reknit-command.js';

export const inExample = (name: string): string =>
  fs.readFileSync(new URL(`../../examples/postgres/${name}`, import.meta.url), 'utf8');
const EXAMPLE = inExample(isRoot ? 'as-root.yaml' : 'reknit.yaml');
export const PASSWORD = 'example-password';
export const PATIENCE = { timeout: 120_000, interval: 200 };
export const DATA = ['--data', '.reknit/postgres'];

/** The backup costs each start a test restore, so only a test of it asks for it. */
export async function openSite({ hasBackup = false } = {}) {
  const example = hasBackup ? EXAMPLE : EXAMPLE.replace(/^ +backup:.*\n/m, '');
  const site = new Workbench();
  const first = await freePortBlock();
  const data = fs.mkdtempSync(join(scratch(), 'reknit-pg-'));
  /** Moves a port of the example into the block. */
  const port = (ofExample: number): number => first + ofExample - 7479;
  const command = (...words: readonly string[]) => site.start(...words).ended();
  onTestFinished(async () => {
    if (fs.existsSync(site.path('.reknit'))) await command('down', ...DATA);
    await site.close();
    fs.rmSync(data, { recursive: true, force: true });
  });
  fs.chmodSync(site.directory, 0o755);
  if (ACCOUNT.ids !== undefined) fs.chownSync(data, ACCOUNT.ids.uid, ACCOUNT.ids.gid);
  fs.symlinkSync(data, site.path('var'));
  site.write('example.env', inExample('example.env'));
  const declare = (from: string = '', to: string = ''): void =>
    site.write(
      'reknit.yaml',
      example.replace(from, to).replace(/\b74\d\d\b/g, (each) => `${port(Number(each))}`),
    );
  /** Runs one of PostgreSQL's programs as the user of the servers. */
  const tool = async (name: string, ...args: readonly string[]): Promise<string> => {
    const options = { ...ACCOUNT.ids, cwd: data, env: { PGPASSWORD: PASSWORD, PGCONNECT_TIMEOUT: '10' } };
    return (await promisify(execFile)(join(findBinaries(undefined), name), args, options)).stdout.trim();
  };
  const sql = (ports: readonly number[], text: string, role: string = 'read-write'): Promise<string> =>
    tool(
      'psql',
      '-XAtc',
      text,
      `postgresql://postgres@${ports.map((each) => `127.0.0.1:${port(each)}`).join()}/postgres?target_session_attrs=${role}`,
    );
  const condition = async () =>
    (JSON.parse((await command('status', '--json', ...DATA)).output) as Status).conditions.find(
      ({ id }) => id === 'component/db',
    );
  return { site, data, port, command, declare, tool, sql, condition, up: () => site.begin() };
}
