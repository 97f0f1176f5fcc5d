// Replaces an agent whose event loop has stopped. The watchdog is a shell beside the agent: it kills the agent and then becomes its
// successor, which adopts everything that runs. An agent that dies is left to whoever started it, or to its keeper.
//
// The heartbeat is SIGCONT, so it needs no disk and harms nobody. The watchdog counts its own rounds, which stand still while the
// machine is suspended, and charges a runnable agent only for the processor time that it really got. Each round costs a process, so
// rounds are long while heartbeats come. The clock only tells how much of a long round came after the last heartbeat.
import { existsSync, readFileSync, rmSync } from 'node:fs';
import { join } from 'node:path';
import { attempt, type Millis, nextBackOffMs } from '@reknit/base';
import { type Processes, type ProcessIdentity, type Runtime, untilMultiple } from '@reknit/runtime';
import { AgentError } from './agent-error.js';
import { agentDirectory, agentLogPath } from './agent-files.js';
import { bestShell } from './fencing-watchdog.js';

const HEARTBEAT_MS: Millis = 500;
/** The agent's longest piece of work takes well under a second. */
const SILENCE_SECONDS = 10;
/** A suspension may count as one long round, so it is used only where twice this silence is tolerated. */
const LONG_ROUND_SECONDS = 5;
/** Each consecutive replacement doubles the tolerated silence. After this many, another one will not help either. */
const REPLACEMENTS_MAX = 6;
/** An agent that lasts for this long resets the count of replacements. */
const STEADY_SECONDS = 600;
/** A watchdog that has ended is started again after this pause, which doubles. */
const RESTART_MS = { first: 5000, max: 300_000 };

/**
 * A watchdog writes this file when it gets SIGTERM. It has a session of its own, so that signal went to every process of
 * the service.
 */
const GROUP_STOP = 'group-stop';
/** The pid and start time of the watchdog that has last replaced an agent. */
export const SUCCESSOR = 'successor';

/** The script is not in the command line, where a search for the agent would find it too. */
const RUN = 'eval "$REKNIT_WATCHDOG_SCRIPT"';
/**
 * A shell exits when it cannot fork. It then waits on a terminal to which nobody writes, and starts over under the same pid. No agent
 * is killed meanwhile, because its successor could not start either.
 */
const START_OVER = `read -t 1 _ 2> /dev/null <> /dev/ptmx; exec /bin/sh -c '${RUN}' watchdog "$1"`;

/** Defines `become PROGRAM ARGUMENTS` for a child of the agent. It holds the agent's Node.js open, in case that is uninstalled. */
export const BECOME: string = `
{ [ -x /proc/self/fd/9 ] || command exec 9< /proc/${process.pid}/exe; } 2> /dev/null
become() {
  [ -x "$1" ] || [ ! -x /proc/self/fd/9 ] || { shift; exec /proc/self/fd/9 "$@"; }
  exec "$@" 9<&-
}`;

/** Silence is counted in hundredths of a second, as /proc counts processor time. A wait for the disk counts a tenth, a debugger nothing. */
const SCRIPT = `
${BECOME}
silence=0 steady=0 heard=
trap 'silence=0; { read -r heard _ < /proc/uptime; } 2> /dev/null' CONT
leave() { trap - EXIT; kill -9 -$$; exit; }
trap 'true > "$directory/${GROUP_STOP}"; leave' TERM
trap leave HUP INT
trap 'exec "$shell" -c "$start_over" watchdog "$killed" 2>&1' EXIT
inspect() {
  { read -r stat < "/proc/$1/task/$1/stat"; } 2> /dev/null || return
  set -- \${stat##*) }
  state=$1 used=$((\${12} + \${13})) started=\${20}
}
lives() { inspect "$pid" && [ "$started" = "$since" ] && [ "$state" != Z ]; }
pause() {
  command -p sleep "$1" &
  until wait $!; do
    [ $? -gt 128 ] || leave
    kill -0 $! || break
  done
} 2> /dev/null
long_round() {
  length=${LONG_ROUND_SECONDS}
  pause $length
  read -r now _ < /proc/uptime
  set -- "$now" "$heard"
  quiet=$(((\${1%.*} - \${2%.*}) * 100 + 1\${1#*.} - 1\${2#*.}))
  quiet=$((quiet < length * 100 ? quiet : length * 100))
}
say() { printf '{"level":"error","ts":"%s","msg":"%s"}\\n' "$(command -p date -u +%Y-%m-%dT%H:%M:%SZ)" "$1"; }
take_over() {
  while lives; do pause 1; done
  trap - EXIT
  unset REKNIT_WATCHDOG_SCRIPT
  export REKNIT_WATCHDOG_REPLACED=$((killed + 1))
  become "$@"
}
[ -z "$killed" ] || take_over "$@"
lives || leave
while [ "$silence" -le $(((seconds << replaced) * 100)) ]; do
  before=$used length=1 quiet=100
  if [ -n "$heard" ] && [ "$silence" -le 100 ] && [ "$seconds" -ge ${2 * LONG_ROUND_SECONDS} ]; then long_round; else pause 1; fi
  lives || leave
  case $state in
    R) silence=$((silence + (length > 1 && quiet < used - before ? quiet : used - before))) ;;
    D) silence=$((silence + quiet / 10)) ;;
    t) ;;
    *) silence=$((silence + quiet)) ;;
  esac
  [ "$silence" -gt 100 ] || steady=$((steady + length))
  [ "$steady" -lt ${STEADY_SECONDS} ] || replaced=0
done
if [ "$replaced" -ge ${REPLACEMENTS_MAX} ]; then
  say "the agent hangs again after $replaced replacements and is left as it is; end it with  kill -9 $pid"
  leave
fi
inspect $$ && echo "$$ $started" > "$directory/${SUCCESSOR}"
lives && kill -9 "$pid" || leave
killed=$replaced
say "the agent (pid $pid) gave no sign of life for $((seconds << replaced)) s and is replaced"
take_over "$@"`;

export interface WatchdogOptions {
  readonly runtime: Pick<Runtime, 'clock' | 'processes' | 'log'>;
  readonly dataDir: string;
  /** The program and arguments that start the next agent. */
  readonly command: readonly string[];
  /**
   * REKNIT_WATCHDOG holds the tolerated seconds of silence, and `off` or no value disables the watchdog. The settings are
   * removed, so that no program inherits them.
   */
  readonly environment: NodeJS.ProcessEnv;
  /** More variables for the next agent. */
  readonly inherited?: Readonly<Record<string, string>> | undefined;
}

/** Turns the watchdog on for an agent that is a child process. Killing the main process of a service would end all of its programs. */
export const watchdogEnvironment = (environment: NodeJS.ProcessEnv): Readonly<Record<string, string>> => ({
  REKNIT_WATCHDOG: environment.REKNIT_WATCHDOG || `${SILENCE_SECONDS}`,
});

/**
 * @returns a function that ends the watchdog, which also ends by itself after this process
 * @throws AgentError if its setting is wrong
 */
export function startWatchdog(options: WatchdogOptions): () => void {
  const { runtime, dataDir, environment } = options;
  const { clock, processes, log } = runtime;
  const seconds = environment.REKNIT_WATCHDOG || 'off';
  // The first process of a container cannot be killed from inside it.
  if (seconds === 'off' || processes.self.pid === 1) return () => undefined;
  const env = { ...options.inherited, REKNIT_WATCHDOG: seconds, REKNIT_WATCHDOG_SCRIPT: scriptFor(options, seconds) };
  const args = ['-c', RUN, 'watchdog'];
  delete environment.REKNIT_WATCHDOG;
  delete environment.REKNIT_WATCHDOG_REPLACED;
  let watchdog: ProcessIdentity | undefined;
  let restartMs = RESTART_MS.first;
  const start = (): void => {
    try {
      rmSync(join(agentDirectory(dataDir), GROUP_STOP), { force: true });
      const logFile = agentLogPath(dataDir);
      watchdog = processes.spawn({ command: '/bin/sh', args, env, logFile }, () => undefined);
    } catch (error) {
      log.log('warn', `the watchdog cannot be started (${String(error)}); REKNIT_WATCHDOG=off runs the agent without one`);
    }
  };
  const beat = (): void => {
    if (watchdog !== undefined && processes.signal(watchdog, 'SIGCONT')) {
      timer = clock.after(untilMultiple(clock, HEARTBEAT_MS), beat);
      return;
    }
    timer = clock.after(restartMs, () => {
      start();
      beat();
    });
    restartMs = nextBackOffMs(RESTART_MS, restartMs);
  };
  start();
  let timer = clock.after(HEARTBEAT_MS, beat);
  return () => {
    timer.cancel();
    // It takes its `sleep` with it.
    if (watchdog !== undefined) processes.signal(watchdog, 'SIGHUP');
  };
}

function scriptFor({ runtime, dataDir, command, environment }: WatchdogOptions, seconds: string): string {
  if (!/^[1-9]\d{0,4}$/.test(seconds))
    throw new AgentError('bad-config', `REKNIT_WATCHDOG is "${seconds}": set it to a whole number of seconds, or to off`);
  const replaced = /^\d$/.exec(environment.REKNIT_WATCHDOG_REPLACED ?? '')?.[0] ?? '0';
  const { pid, startTime } = runtime.processes.self;
  const settings = `pid=${pid} since=${startTime} seconds=${seconds} replaced=${replaced} directory=${quoted(agentDirectory(dataDir))}`;
  // Once the agent is killed, `killed` holds the number of earlier replacements.
  const retry = `killed=$1 shell=${bestShell()} start_over=${quoted(START_OVER)}`;
  return `${settings} ${retry}\nset -- ${command.map(quoted).join(' ')}${SCRIPT}`;
}

export const quoted = (word: string): string => `'${word.replaceAll("'", `'\\''`)}'`;

/** Whether the last agent ended by a signal to all processes of its service. It says so once. */
export function takeGroupStop(dataDir: string): boolean {
  const path = join(agentDirectory(dataDir), GROUP_STOP);
  const isThere = existsSync(path);
  rmSync(path, { force: true });
  return isThere;
}

/** The living process that has taken, or is about to take, the place of a hung agent. */
export function watchdogSuccessor(dataDir: string, processes: Processes): ProcessIdentity | undefined {
  const text = attempt(() => readFileSync(join(agentDirectory(dataDir), SUCCESSOR), 'utf8'));
  if (text === undefined) return undefined;
  const [pid = 0, startTime = 0] = text.split(' ').map(Number);
  return processes.state({ pid, startTime }) === 'gone' ? undefined : { pid, startTime };
}
