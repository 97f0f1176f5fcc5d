// Tells systemd how a service is doing. Node cannot write to a Unix datagram socket, so `systemd-notify` sends each message. Only as
// root can it send in the name of its parent, so a unit needs `NotifyAccess=all`.
import { type ChildProcess, execFile, spawn } from 'node:child_process';

/** systemd-notify waits up to five seconds for systemd to read its message. */
const NOTIFY_TIMEOUT_MS = 10_000;
/** systemd's limit passes only when several heartbeats in a row are missing. */
const HEARTBEATS_PER_LIMIT = 4;
/** One shell sends a heartbeat for each line that it reads, because every fork would stall a process with a large heap. */
const HEARTBEAT_SCRIPT = 'while read -r line; do systemd-notify WATCHDOG=1; done';

export interface Systemd {
  /** Passes the words to systemd-notify. It resolves to the cause if that fails, and never rejects. */
  notify(...words: readonly string[]): Promise<string | undefined>;
  /** Sends heartbeats for as long as the event loop runs, if the unit has `WatchdogSec`. */
  feedWatchdog(): void;
}

/**
 * Removes systemd's variables from the environment, so that no child reports in the service's name.
 * @returns undefined if systemd expects no messages from this process
 */
export function takeSystemd(environment: NodeJS.ProcessEnv): Systemd | undefined {
  const { NOTIFY_SOCKET = '', WATCHDOG_USEC, WATCHDOG_PID = `${process.pid}` } = environment;
  delete environment.NOTIFY_SOCKET;
  delete environment.WATCHDOG_USEC;
  delete environment.WATCHDOG_PID;
  if (NOTIFY_SOCKET === '') return undefined;
  const env = { ...environment, NOTIFY_SOCKET };
  const limitMs = WATCHDOG_PID === `${process.pid}` ? Number(WATCHDOG_USEC) / 1000 : 0;
  return {
    notify: (...words) =>
      new Promise((resolve) => {
        execFile('systemd-notify', words, { env, timeout: NOTIFY_TIMEOUT_MS }, (error) => resolve(error?.message.trim()));
      }),
    feedWatchdog: () => {
      if (limitMs > 0) sendHeartbeats(env, Math.min(limitMs / HEARTBEATS_PER_LIMIT, 2 ** 31 - 1));
    },
  };
}

/** The shell ends with this process, when its input closes. One that was killed is replaced at the next heartbeat. */
function sendHeartbeats(env: NodeJS.ProcessEnv, everyMs: number): void {
  let shell: ChildProcess | undefined;
  const start = (): ChildProcess => {
    const child = spawn('/bin/sh', ['-c', HEARTBEAT_SCRIPT], { env, stdio: ['pipe', 'ignore', 'inherit'] });
    const forget = (): void => {
      if (shell === child) shell = undefined;
    };
    child.on('error', forget).on('exit', forget).unref();
    child.stdin?.on('error', forget);
    return child;
  };
  const beat = (): void => {
    try {
      shell ??= start();
      shell.stdin?.write('\n');
    } catch {
      // The machine has no memory for a process now. The next heartbeat tries again.
    }
  };
  beat();
  setInterval(beat, everyMs).unref();
}
