// Keeps one driver open for each database instance, and opens a new one when its declaration changes.
import { assert, ownValue } from '@reknit/base';
import type { ReplicationDriver } from '@reknit/recovery';
import { prepareLaunch } from '../process/launch.js';
import type { ProcessDriver } from '../process/process-driver.js';
import { KINDS } from './built-in.js';
import { isReplicatedKind } from './replicated-kind.js';

export class ReplicationDrivers {
  readonly #processes: () => ProcessDriver;
  readonly #open: Map<string, { readonly declaration: string; readonly driver: ReplicationDriver }> = new Map();

  constructor(processes: () => ProcessDriver) {
    this.#processes = processes;
  }

  /** A running process keeps its own declaration, but learns of new peers at once. */
  driverOf(subject: string, isRunning: boolean): ReplicationDriver {
    const processes = this.#processes();
    const { component, instance } = processes.declarationOf(subject, isRunning ? 'present' : 'next');
    const { peers = [], mode = 'async' } = processes.policy(subject).replication ?? {};
    const declaration = JSON.stringify([instance, peers, mode]);
    const known = this.#open.get(subject);
    if (known?.declaration === declaration) return known.driver;
    known?.driver.close();
    const kind = ownValue(KINDS, component.driver);
    const self = component.replication?.peers.find((peer) => peer.subject === subject);
    assert(isReplicatedKind(kind) && self !== undefined, 'only an instance of a database has a role', () => subject);
    const launch = () => prepareLaunch(instance).options;
    const driver = kind.replication.open({
      component: component.name,
      mode,
      self,
      peers,
      settings: instance.target?.settings,
      launch,
    });
    this.#open.set(subject, { declaration, driver });
    return driver;
  }

  close(): void {
    for (const { driver } of this.#open.values()) driver.close();
    this.#open.clear();
  }
}
