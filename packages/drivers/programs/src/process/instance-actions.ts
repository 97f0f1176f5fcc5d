// The repair actions for an instance, apart from starting and stopping it: moving it to another port, and rolling its
// component back to the settings that last ran well. Neither starts the instance. The change takes effect when its
// supervisor does that.
import type { Millis } from '@reknit/base';
import type { Instruments } from '@reknit/diagnosis';
import type { Action, ActOutcome, FenceOutcome, Order } from '@reknit/model';
import type { ProcessIdentity } from '@reknit/runtime';
import { type ManagedInstance, takeNextDeclaration } from './managed-instance.js';

const FENCE_BEFORE_MOVE_MS: Millis = 5000;
/** A port of this machine accepts or refuses at once. */
const PORT_PROBE_MS: Millis = 200;
const KIND_ACTION_MS: Millis = 75_000;

type Fence = (subject: string, process: ProcessIdentity, withinMs: Millis) => Promise<FenceOutcome>;

export class InstanceActions {
  readonly #registry: ReadonlyMap<string, ManagedInstance>;
  readonly #instruments: Pick<Instruments, 'ask'>;
  readonly #fence: Fence;

  constructor(instances: ReadonlyMap<string, ManagedInstance>, instruments: Pick<Instruments, 'ask'>, fence: Fence) {
    this.#registry = instances;
    this.#instruments = instruments;
    this.#fence = fence;
  }

  possible(subject: string): ReadonlySet<Action> {
    const { assignments, changes, component, isSurplus } = this.#managed(subject);
    if (isSurplus) return new Set();
    return new Set<Action>([
      ...(assignments.free.length > 0 ? (['relocate'] as const) : []),
      ...(changes.canRollBack ? (['roll-back'] as const) : []),
      ...(component.kind?.actions ?? []),
    ]);
  }

  async carryOut(subject: string, action: Action, order: Order): Promise<ActOutcome> {
    if (action === 'relocate') return await this.#relocate(subject, order);
    if (action === 'roll-back') return this.#rollBack(subject);
    const {
      component,
      instance: { target },
    } = this.#managed(subject);
    if (target === undefined || !component.kind?.actions.includes(action))
      return { kind: 'nowhere', detail: `a process cannot ${action}` };
    const { outcome, detail, skipped } = await this.#instruments.ask(
      { kind: 'driver', name: action, call: action, target },
      KIND_ACTION_MS,
    );
    return { kind: outcome === 'good' && skipped === undefined ? 'done' : 'failed', detail };
  }

  #managed(subject: string): ManagedInstance {
    const managed = this.#registry.get(subject);
    if (managed === undefined) throw new Error(`no component has an instance "${subject}" here`);
    return managed;
  }

  async #relocate(subject: string, { incident, step, attempt, process }: Order): Promise<ActOutcome> {
    const managed = this.#managed(subject);
    const order = `${incident}/${step}/${attempt}`;
    if (managed.assignments.wasMovedFor(subject, order))
      return { kind: 'done', detail: `${subject} has moved to port ${managed.instance.port}` };
    if (process !== undefined && (await this.#fence(subject, process, FENCE_BEFORE_MOVE_MS)) !== 'gone')
      return { kind: 'retry', detail: `pid ${process.pid} does not exit` };
    const port = await this.#usablePort(managed.assignments.free);
    if (port === undefined) return { kind: 'not-here', detail: `no port of ${managed.changes.component.name} is free` };
    const { port: before } = managed.instance;
    managed.assignments.move(subject, { port, order });
    takeNextDeclaration(managed);
    return { kind: 'done', detail: `${subject} moves from port ${before} to ${port}` };
  }

  /**
   * The roll-back applies to all instances of the component, but only from their next start, since those that still run
   * are well.
   */
  #rollBack(subject: string): ActOutcome {
    const { changes } = this.#managed(subject);
    if (!changes.canRollBack && changes.component === changes.declared)
      return { kind: 'nowhere', detail: 'no earlier working declaration is known' };
    changes.rollBack();
    const { name, command } = changes.component;
    return { kind: 'done', detail: `${name} runs as before its last change: ${command.join(' ')}` };
  }

  async #usablePort(free: readonly number[]): Promise<number | undefined> {
    for (const port of free) if (await this.isFree(port)) return port;
    return undefined;
  }

  async isFree(port: number): Promise<boolean> {
    const { outcome } = await this.#instruments.ask({ kind: 'tcp', name: 'port', address: `127.0.0.1:${port}` }, PORT_PROBE_MS);
    return outcome === 'refused';
  }
}
