// Keeps one driver open for each database instance, and opens a new one when its declaration changes.

import { assert, type Millis, ownValue } from '@reknit/base';
import {
  type ComparedPasswords,
  checkDisks,
  type DatabaseDriver,
  type DeclaredPassword,
  declaredPasswords,
  isReplicatedKind,
} from '@reknit/databases';
import type { Database, Hosted, PeerEncryption } from '@reknit/databases/peers';
import type { DatabaseActivity } from '@reknit/diagnosis/causes';
import type { BackedUpDriver } from '@reknit/failover';
import type { ProcessInstance } from '@reknit/launch';
import { type Launch, prepareLaunch } from '@reknit/launch';
import type { Call } from '@reknit/model';
import type { ComponentDriver } from '../process/component-driver.js';
import { KINDS } from './built-in.js';

const RELOAD_MS: Millis = 60_000;
const ACTIVITY_MS: Millis = 2000;
const PASSWORDS_MS: Millis = 20_000;

/** The passwords of one instance, as its env files had them at one moment. */
export interface InstancePasswords {
  readonly declared: readonly DeclaredPassword[];
  /** Its next start gives the server these passwords. */
  readonly areTakenAtStart: boolean;
  compare(): Promise<ComparedPasswords>;
  set(): Promise<void>;
}

interface Opened {
  declaration: string;
  readonly instance: { settings: unknown };
  readonly driver: DatabaseDriver<unknown>;
  activity?: Promise<DatabaseActivity> | undefined;
}

export class ReplicationDrivers {
  readonly #processes: () => ComponentDriver;
  readonly #open: Map<string, Opened> = new Map();
  readonly #encryption: PeerEncryption | undefined;

  constructor(processes: () => ComponentDriver, encryption?: PeerEncryption) {
    this.#processes = processes;
    this.#encryption = encryption;
  }

  noteLevel(level: number): void {
    this.#encryption?.noteLevel(level);
  }

  /** A running process keeps its own declaration, but learns of new peers at once. */
  driverOf(subject: string, isRunning: boolean): BackedUpDriver {
    return this.#opened(subject, isRunning ? 'present' : 'next').driver;
  }

  /** Gives a running instance its declared settings. Its driver stays open, so that no call of its role is disturbed. */
  async reload(subject: string): Promise<'done' | 'needs-restart'> {
    const opened = this.#opened(subject, 'present');
    const { driver, instance } = opened;
    const next = this.#processes().declarationOf(subject, 'next');
    const declaration = this.#describe(subject, 'next');
    const previous = instance.settings;
    const changeTo = async (settings: unknown): Promise<'done' | 'needs-restart'> => {
      const from = instance.settings;
      const call: Call = { signal: AbortSignal.timeout(RELOAD_MS), onProgress: () => undefined };
      instance.settings = settings;
      return (await driver.reload?.(from, call)) ?? 'needs-restart';
    };
    let outcome: 'done' | 'needs-restart' | undefined;
    try {
      outcome = await changeTo(next.instance.target?.settings);
    } finally {
      // A process that has started meanwhile has another driver, and the new settings.
      if (outcome !== 'done' && this.#open.get(subject) === opened) await changeTo(previous).catch(() => undefined);
    }
    if (outcome !== 'done') return outcome;
    opened.declaration = declaration;
    this.#processes().noteReloaded(subject, next);
    return outcome;
  }

  async checkDisk(subject: string): Promise<void> {
    const { component, instance } = this.#processes().declarationOf(subject, 'present');
    const kind = ownValue(KINDS, component.driver);
    assert(isReplicatedKind(kind), 'only an instance of a database has its disk checked', () => subject);
    await checkDisks(kind.replication.directories(instance.target?.settings), prepareLaunch(instance).options);
  }

  /** It opens no driver, because that would close the one of a call that is under way. @throws if an env file is not usable */
  passwordsOf(subject: string): InstancePasswords {
    const processes = this.#processes();
    const isRunning = processes.leaderOf(subject) !== undefined;
    const { component, instance } = processes.declarationOf(subject, isRunning ? 'present' : 'next');
    const kind = ownValue(KINDS, component.driver);
    assert(isReplicatedKind(kind), 'only an instance of a database has passwords', () => subject);
    const declared = declaredPasswords(kind.replication.accounts(instance.target?.settings), prepareLaunch(instance).options.env);
    const server = isRunning ? this.#open.get(subject)?.driver.passwords : undefined;
    const call: Call = { signal: AbortSignal.timeout(PASSWORDS_MS), onProgress: () => undefined };
    const users = declared.map(({ user, variable }) => ({ user, variable, state: 'unknown' as const }));
    return {
      declared,
      areTakenAtStart: kind.replication.passwordsFrom === 'start',
      compare: async () => (await server?.compare(declared, call)) ?? { isSettable: false, users },
      async set() {
        if (server === undefined) throw new Error('it does not run any more: run the command again');
        await server.set(declared, call);
        processes.noteReloaded(subject, 'passwords');
      },
    };
  }

  close(): void {
    this.#encryption?.close(this.#hosted);
    for (const { driver } of this.#open.values()) driver.close();
    this.#open.clear();
  }

  /** Clients that fail together share one question. */
  #activityOf(subject: string): Promise<DatabaseActivity> | undefined {
    const opened = this.#open.get(subject);
    if (opened === undefined) return undefined;
    const call: Call = { signal: AbortSignal.timeout(ACTIVITY_MS), onProgress: () => undefined };
    return (opened.activity ??= opened.driver.activity?.(call).finally(() => (opened.activity = undefined)));
  }

  /** An instance that is declared no more counts until it has stopped. */
  #databases(): readonly Database[] {
    const processes = this.#processes();
    return processes.subjects.flatMap((subject) => {
      const { name: component, driver, replication } = processes.declarationOf(subject, 'present').component;
      const self = replication?.peers.find((peer) => peer.subject === subject);
      return self === undefined ? [] : { component, driver, self, peers: processes.policy(subject).replication?.peers ?? [] };
    });
  }

  readonly #hosted: Hosted = {
    databases: () => this.#databases(),
    isRunning: ({ self }) => this.#processes().leaderOf(self.subject) !== undefined,
    ownerOf: (port) =>
      this.#processes()
        .subjects.map((subject) => this.#processes().declarationOf(subject, 'present').component)
        .find(({ ports, replication }) => ports.includes(port) || replication?.routePort === port)?.name,
  };

  #describe(subject: string, process: 'present' | 'next'): string {
    const processes = this.#processes();
    const { peers, mode, proxyPort, sentinelPort } = processes.policy(subject).replication ?? {};
    return JSON.stringify([processes.declarationOf(subject, process).instance, peers, mode, proxyPort, sentinelPort]);
  }

  #opened(subject: string, process: 'present' | 'next'): Opened {
    const declaration = this.#describe(subject, process);
    const known = this.#open.get(subject);
    if (known?.declaration === declaration) return known;
    known?.driver.close();
    const processes = this.#processes();
    const { component, instance: declared } = processes.declarationOf(subject, process);
    const { peers = [], mode = 'async', proxyPort, sentinelPort } = processes.policy(subject).replication ?? {};
    const kind = ownValue(KINDS, component.driver);
    const self = component.replication?.peers.find((peer) => peer.subject === subject);
    assert(isReplicatedKind(kind) && self !== undefined, 'only an instance of a database has a role', () => subject);
    const launchOf = (of: ProcessInstance): Launch['options'] => {
      const launch = prepareLaunch(of);
      return { ...launch.options, env: { ...launch.options.env, ...kind.replication.keptPasswords?.(of, launch) } };
    };
    const instance = {
      component: component.name,
      mode,
      self,
      peers,
      paths: this.#encryption?.pathsOf({ component: component.name, driver: component.driver, self, peers }, this.#hosted),
      hasProxy: proxyPort !== undefined,
      hasSentinel: sentinelPort !== undefined,
      settings: declared.target?.settings,
      launch: () => launchOf(declared),
      nextLaunch: () => launchOf(this.#processes().declarationOf(subject, 'next').instance),
    };
    const opened = { declaration, instance, driver: kind.replication.open(instance) };
    this.#open.set(subject, opened);
    processes.examiner?.databases.set(subject, () => this.#activityOf(subject));
    return opened;
  }
}
