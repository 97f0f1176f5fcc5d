// The driver knows only one host, so this file presents the machines of an agent's members as one: their processes in one table,
// and their disks below `/NAME`. Signals and starts are effects at which the agent may die, and they are recorded for the
// checks.
import type { Disk, DiskFile, Processes, ProcessIdentity, Runtime, SpawnOptions } from '@reknit/runtime';
import type { ActionLog, AgentAction } from './action-log.js';
import type { AgentLifetime } from './agent-lifetime.js';
import { DATA_DIRECTORY, type SupervisedMember } from './supervised-member.js';

/** A supervised member, and a process on its machine that acts there for the agent. */
export interface MemberAccess {
  readonly supervisedMember: SupervisedMember;
  readonly runtime: Runtime;
}

export interface OneHostOptions {
  /** The agent's own runtime. */
  readonly own: Runtime;
  readonly accesses: ReadonlyMap<string, MemberAccess>;
  readonly life: AgentLifetime;
  readonly agent: string;
  readonly actions: ActionLog;
  readonly now: () => number;
  /** This variable is set in the environment of each process that the agent starts. */
  readonly launchVariable: string;
}

/** A start by a dead agent does not happen, and returns this placeholder. */
const NO_PROCESS: ProcessIdentity = { pid: 0, startTime: 0 };
/** A second process of the same member finds the data directory locked, and exits. */
const LOCKED_OUT = { code: 1, signal: undefined };

export const oneHost = (options: OneHostOptions): Runtime => ({
  ...options.own,
  processes: processesOf(options),
  disk: diskOf(options),
});

function processesOf(options: OneHostOptions): Processes {
  const { own, accesses, life } = options;
  const accessTo = ({ pid }: ProcessIdentity): MemberAccess | undefined =>
    [...accesses.values()].find(({ runtime }) => runtime.processes.identify(pid) !== undefined);
  const tell = (callback: () => void): void => void own.clock.soon(callback);
  const note = (action: Omit<AgentAction, 'at' | 'agent'>): AgentAction => ({
    at: options.now(),
    agent: options.agent,
    ...action,
  });
  return {
    self: own.processes.self,
    spawn: (spawn, onExit) => {
      if (!life.mayAct()) return NO_PROCESS;
      const { supervisedMember, runtime } = accesses.get(nameIn(spawn))!;
      const action = note({ kind: 'start', subject: supervisedMember.name, token: spawn.env?.[options.launchVariable] ?? '' });
      options.actions.add(action);
      if (supervisedMember.member.process !== undefined) {
        options.actions.collision(action);
        tell(() => onExit(LOCKED_OUT));
        return NO_PROCESS;
      }
      if (!runtime.disk.exists(DATA_DIRECTORY)) supervisedMember.member.forgetPages();
      const joins = spawn.args.includes('--initial-cluster-state=existing');
      const flags = joins ? { initialClusterState: 'existing' as const } : {};
      return supervisedMember.start(action.token!, flags, (exit) => tell(() => onExit(exit)));
    },
    identify: (pid) => accessTo({ pid, startTime: 0 })?.runtime.processes.identify(pid),
    state: (process) => {
      const access = accessTo(process);
      return access === undefined ? 'gone' : access.supervisedMember.seen(access.runtime.processes.state(process));
    },
    signal: (process, signal) => {
      const access = accessTo(process);
      if (access === undefined || !life.mayAct()) return false;
      options.actions.add(note({ kind: signal === 'SIGKILL' ? 'fence' : 'stop', subject: access.supervisedMember.name }));
      return access.runtime.processes.signal(process, signal);
    },
    watch: (process, onGone) => {
      const access = accessTo(process) ?? [...accesses.values()][0]!;
      return access.runtime.processes.watch(process, () => tell(onGone));
    },
  };
}

const nameIn = ({ args }: SpawnOptions): string => args[args.indexOf('--name') + 1]!;

const NOTHING_READ = new Uint8Array(0);

function diskOf({ own, accesses, life }: OneHostOptions): Disk {
  /** A dead agent's disk access does not happen, and returns `dead`. */
  const at = <Result>(path: string, dead: Result, use: (disk: Disk, path: string) => Result): Result => {
    if (!life.alive) return dead;
    const [, name = '', rest = ''] = /^\/([^/]+)(.*)$/.exec(path) ?? [];
    const access = accesses.get(name);
    return access === undefined ? use(own.disk, path) : use(access.runtime.disk, rest === '' ? '/' : rest);
  };
  const effect = (path: string, use: (disk: Disk, path: string) => void): void => {
    if (life.mayAct()) at(path, undefined, use);
  };
  return {
    makeDirectory: (path) => at(path, undefined, (disk, rest) => disk.makeDirectory(rest)),
    list: (path) => at<readonly string[]>(path, [], (disk, rest) => disk.list(rest)),
    exists: (path) => at(path, false, (disk, rest) => disk.exists(rest)),
    open: (path, mode) =>
      fileOf(
        at<DiskFile | undefined>(path, undefined, (disk, rest) => disk.open(rest, mode)),
        path,
        life,
      ),
    rename: (from, to) =>
      effect(from, (disk, rest) =>
        disk.rename(
          rest,
          at(to, rest, (_, target) => target),
        ),
      ),
    remove: (path) => effect(path, (disk, rest) => disk.remove(rest)),
    syncDirectory: (path) => at(path, undefined, (disk, rest) => disk.syncDirectory(rest)),
    freeBytes: (path) => at(path, 0, (disk, rest) => disk.freeBytes(rest)),
    lock: (path) => at(path, false, (disk, rest) => disk.lock(rest)),
  };
}

/** @param file It is undefined if a dead agent opened it. */
function fileOf(file: DiskFile | undefined, path: string, life: AgentLifetime): DiskFile {
  const look = <Result>(dead: Result, use: (file: DiskFile) => Result): Result =>
    file === undefined || !life.alive ? dead : use(file);
  const effect = (use: (file: DiskFile) => void): void => {
    if (life.mayAct()) look(undefined, use);
  };
  return {
    path,
    size: () => look(0, (open) => open.size()),
    read: (offset, length) => look(NOTHING_READ, (open) => open.read(offset, length)),
    write: (offset, data) => effect((open) => open.write(offset, data)),
    sync: () => effect((open) => open.sync()),
    writeAndSync: (offset, chunks, done) => effect((open) => open.writeAndSync(offset, chunks, done)),
    preallocate: (size) => look(undefined, (open) => open.preallocate(size)),
    truncate: (size) => effect((open) => open.truncate(size)),
    close: () => look(undefined, (open) => open.close()),
  };
}
