// systemd holds Docker's usual socket, and starts the daemon for whoever connects. A mere question would thus undo
// `systemctl stop docker`, even one that is asked while the daemon shuts down. So systemd is asked before each connection.
import { spawnSync } from 'node:child_process';
import { realpathSync } from 'node:fs';
import { attempt } from '@reknit/base';
import { OwnerError } from './owner.js';
import { askSystemd, type Environment, parseBlock, textOf, toolEnvironment } from './systemctl.js';

const ACTIVATED_SOCKET = '/run/docker.sock';
/** The requests of one batch share an answer. */
const FRESH_MS = 50;
/** The start of a program cannot wait, so the agent stands still for this question. It takes a few milliseconds. */
const BEFORE_START_MS = 2000;

const isActivated = (host: string): boolean => attempt(() => realpathSync(host.replace('unix://', ''))) === ACTIVATED_SOCKET;

/** Throws if Docker's client would undo a stop of the daemon. One that has not run since the boot is meant to be started that way. */
export function requireNoStop(env: Environment, host: string): void {
  if (!isActivated(host)) return;
  const args = ['show', '--property=ActiveState,ActiveExitTimestampMonotonic,Job', 'docker.service', 'docker.socket'];
  const { stdout, signal } = spawnSync('systemctl', args, {
    env: toolEnvironment(env),
    timeout: BEFORE_START_MS,
    encoding: 'utf8',
  });
  if (signal !== null) throw new Error('systemd does not say whether Docker was stopped; see  systemctl status docker');
  const [service = '', socket = ''] = (stdout ?? '').split('\n\n');
  // Otherwise a client starts nothing, and a daemon that was started by hand may listen there.
  if (textOf(parseBlock(socket), 'ActiveState') !== 'active') return;
  const unit = parseBlock(service);
  const [state, hasJob] = [textOf(unit, 'ActiveState'), textOf(unit, 'Job') !== ''];
  const hasEnded =
    ['deactivating', 'inactive', 'failed'].includes(state) && Number(textOf(unit, 'ActiveExitTimestampMonotonic')) > 0;
  if (hasEnded || (state === 'active' && hasJob)) throw new Error('Docker was stopped; start it with  systemctl start docker');
}

/** Returns a function that rejects if a connection to `host` would start the daemon. */
export function daemonCheck(env: Environment, host: string): () => Promise<void> {
  let last: { readonly wouldStart: Promise<boolean>; answeredAt?: number } | undefined;
  const ask = async (): Promise<boolean> => {
    const text = await askSystemd(env, ['show', '--property=ActiveState', '--value', 'docker.socket', 'docker.service']).catch(
      () => '',
    );
    const [socket, service] = text.split(/\s+/);
    return socket === 'active' && service !== 'active' && service !== 'reloading';
  };
  return async () => {
    if (!isActivated(host)) return;
    if (last === undefined || performance.now() - (last.answeredAt ?? Number.POSITIVE_INFINITY) > FRESH_MS)
      last = { wouldStart: ask() };
    const asked = last;
    const wouldStart = await asked.wouldStart;
    asked.answeredAt ??= performance.now();
    if (wouldStart) throw new OwnerError('stopped', 'Docker is not running');
  };
}
