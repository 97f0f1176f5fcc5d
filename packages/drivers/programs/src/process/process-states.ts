// The state of an instance's process, which depends on the processes that serve behind it.
import type { Millis } from '@reknit/base';
import { sameProcess } from '@reknit/model';
import type { ProcessIdentity, ProcessState, Runtime } from '@reknit/runtime';
import { Servers } from './socket-holders.js';

export class ProcessStates {
  readonly #runtime: Runtime;
  /** The listening processes, keyed by the pid of an incarnation that has been ready. */
  readonly #servers: Map<number, Servers> = new Map();
  #lastRead: { readonly process: ProcessIdentity; readonly state: ProcessState; readonly at: Millis } | undefined;

  constructor(runtime: Runtime) {
    this.#runtime = runtime;
  }

  noteReady({ pid }: ProcessIdentity, findServers: () => readonly ProcessIdentity[]): void {
    if (!this.#servers.has(pid)) this.#servers.set(pid, new Servers(this.#runtime, findServers));
  }

  forget({ pid }: ProcessIdentity): void {
    this.#servers.delete(pid);
  }

  /** A wrapper counts as stopped while all that serves behind it is stopped. */
  read(process: ProcessIdentity): ProcessState {
    const own = this.#runtime.processes.state(process);
    const state = own === 'running' && this.#servers.get(process.pid)?.areStopped() ? 'stopped' : own;
    this.#lastRead = { process, state, at: this.#runtime.clock.now() };
    return state;
  }

  /** The engine asks for a process's state, and then at once for a probe or its effort. /proc is read once for both. */
  justRead(process: ProcessIdentity): ProcessState {
    const last = this.#lastRead;
    this.#lastRead = undefined;
    const isFresh = last !== undefined && sameProcess(last.process, process) && this.#runtime.clock.now() - last.at < 1;
    return isFresh ? last.state : this.read(process);
  }
}
