// Installs and removes the unit that starts the watch at boot. The unit names only the data directory, which has the settings.
import { execFile } from 'node:child_process';
import { existsSync, rmSync } from 'node:fs';
import { promisify } from 'node:util';
import { replaceNodeFile } from '@reknit/runtime/node';
import { WATCH_UNIT, WATCH_UNIT_PATH } from '../cluster/deployment/running-watch.js';
import { textOf } from '../common/files.js';
import { invalidError, OperationError, reasonOf, systemReason } from '../common/operation-error.js';
import { WATCH_UNIT_MARK, type WatchUnitOptions, watchEnvironmentPath, watchUnit } from '../machines/user-unit.js';

/** A channel that was tested with these needs them after a boot too. The address of a proxy may hold a password. */
const OUTBOUND_VARIABLES = /^((https?|no)_proxy|NODE_EXTRA_CA_CERTS)$/i;

/** @throws OperationError */
export function requireUnitAccess(flag: string): void {
  if (!existsSync('/run/systemd/system'))
    throw invalidError(`${flag} needs systemd, which this machine does not run`, 'let your init system run  reknit watch');
  if (process.geteuid?.() !== 0) throw invalidError(`${flag} changes a unit of the system`, 'use sudo');
  if (existsSync(WATCH_UNIT_PATH) && !textOf(WATCH_UNIT_PATH).includes(WATCH_UNIT_MARK))
    throw invalidError(`${WATCH_UNIT_PATH} is masked, or was not written by Reknit`, 'remove it, or manage it with systemctl');
}

/** Writes, enables and starts the unit. It is restarted only if it has changed. @throws OperationError */
export async function enableWatchUnit(dataDir: string, options: WatchUnitOptions): Promise<'new' | 'changed' | 'unchanged'> {
  const isNew = !existsSync(WATCH_UNIT_PATH);
  const variables = Object.entries(process.env)
    .filter(([name, value]) => OUTBOUND_VARIABLES.test(name) && value)
    .map(([name, value = '']) => `${name}="${value.replace(/["\\`$]/g, '\\$&')}"\n`);
  const changes = [
    variables.length > 0 && replace(watchEnvironmentPath(dataDir), variables.sort().join(''), 0o600),
    replace(WATCH_UNIT_PATH, watchUnit({ ...options, data: dataDir }), 0o644),
  ];
  await systemctl('enable', WATCH_UNIT);
  await systemctl(changes.includes(true) ? 'restart' : 'start', WATCH_UNIT);
  return isNew ? 'new' : changes.includes(true) ? 'changed' : 'unchanged';
}

/** @returns whether there was a unit @throws OperationError */
export async function removeWatchUnit(): Promise<boolean> {
  if (!existsSync(WATCH_UNIT_PATH)) return false;
  await systemctl('disable', '--now', WATCH_UNIT);
  // This fails if systemd has unloaded the unit, which then has no failure to forget.
  await systemctl('reset-failed', WATCH_UNIT).catch(() => undefined);
  rmSync(WATCH_UNIT_PATH);
  await systemctl('daemon-reload');
  return true;
}

/** @returns whether the file has changed */
function replace(path: string, text: string, mode: number): boolean {
  if (textOf(path) === text) return false;
  try {
    replaceNodeFile(path, text, { mode });
    return true;
  } catch (error) {
    throw new OperationError(`cannot write ${path}: ${systemReason(error)}`, 'correct that, and run this again');
  }
}

async function systemctl(...words: readonly string[]): Promise<void> {
  try {
    await promisify(execFile)('systemctl', words);
  } catch (error) {
    const [said] = String(Object(error).stderr || reasonOf(error)).split('\n');
    throw new OperationError(`systemctl ${words.join(' ')}  has failed: ${said}`, `see  journalctl -e -u ${WATCH_UNIT}`);
  }
}
