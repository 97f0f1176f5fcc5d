// The three services, as processes of a simulated machine. They outlive the agent that has started them.
import { assert } from '@reknit/base';
import type { ProbeOutcome } from '@reknit/model';
import type { ProcessIdentity } from '@reknit/runtime';
import type { Machine, SimulatedProcess, World } from '@reknit/runtime/simulated';
import { SERVICES, type ServiceState, START_MS } from './recovery-view.js';

interface Launch {
  readonly process: SimulatedProcess;
  /** A real process carries it in its environment, where the next agent finds it. */
  readonly token: string;
  condition: 'starting' | 'serving' | 'failing';
}

export const dependencyOf = (name: string): string | undefined => SERVICES[SERVICES.indexOf(name) + 1];

export class Services {
  readonly #machine: Machine;
  readonly #launches: Map<string, Launch> = new Map();

  constructor(world: World, machine: Machine) {
    this.#machine = machine;
    for (const name of SERVICES)
      world.program(name, ({ clock }) => {
        clock.after(START_MS, () => {
          this.living(name)!.condition = 'serving';
        });
      });
  }

  noteLaunch(name: string, identity: ProcessIdentity, token: string): void {
    assert(this.living(name) === undefined, 'a service never runs twice', () => name);
    this.#launches.set(name, { process: this.#machine.find(identity)!, token, condition: 'starting' });
  }

  living(name: string): Launch | undefined {
    const launch = this.#launches.get(name);
    return launch?.process.alive ? launch : undefined;
  }

  fail(name: string): void {
    const launch = this.living(name);
    if (launch?.condition === 'serving') launch.condition = 'failing';
  }

  stateOf(name: string): ServiceState {
    const launch = this.living(name);
    if (launch === undefined) return 'crashed';
    if (launch.process.state === 'stopped') return 'frozen';
    const dependency = dependencyOf(name);
    const isWaiting = launch.condition === 'serving' && dependency !== undefined && this.stateOf(dependency) !== 'serving';
    return isWaiting ? 'waiting' : launch.condition;
  }

  /** The kernel accepts connections for a frozen process too. */
  answerOf(name: string): ProbeOutcome {
    if ((this.living(name)?.condition ?? 'starting') === 'starting') return 'refused';
    const state = this.stateOf(name);
    if (state === 'frozen') return 'silent';
    return state === 'serving' ? 'good' : 'bad';
  }
}
