// Decides how the database instances of a host with `tls` reach their peers, and keeps the tunnel that they need.
//
// A new instance uses the tunnel from its first connection, unless the fleet still has an older level. One that has connected in plain
// text changes over once the level allows it and every peer has answered through the tunnel, because each may become the primary.
// No instance ever changes back.

import { createHash } from 'node:crypto';
import { join } from 'node:path';
import { type Millis, messageOf, speaks } from '@reknit/base';
import type { CertificateFiles } from '@reknit/config';
import {
  type Database,
  type Endpoint,
  type Hosted,
  NO_TUNNEL,
  type PeerEncryption,
  type PeerPaths,
  WIRES,
} from '@reknit/databases/peers';
import type { Call, Peer } from '@reknit/model';
import type { Runtime, Timer } from '@reknit/runtime';
import { EncryptionMarks, type Mark } from './encryption-marks.js';
import { knock, NO_ENTRANCE } from './knock.js';
import { TunnelProcess } from './tunnel-process.js';
import type { Entrance } from './tunnel-settings.js';

const KEEP_EVERY_MS: Millis = 500;
/** The tunnels of all hosts start at about the same time, so the first failures mean nothing, and are repeated soon. */
const QUICK_KNOCKS = 5;
const KNOCK_AGAIN_MS = { quick: 1000, later: 5000 } as const;
/** A replica that asks for its way again after this time may have lost its stream to a firewall, so the way is tried again. */
const PROOF_LASTS_MS: Millis = 30_000;

export interface EncryptionOptions {
  readonly runtime: Pick<Runtime, 'clock' | 'processes' | 'log'>;
  readonly directory: string;
  readonly tls: CertificateFiles;
  readonly host: string;
  /** The address that this host binds instead of its declared one. */
  readonly listenHost: string | undefined;
  /** The tunnel of each host of the fleet, including this one. Hosts come and go while the agent runs. */
  tunnels(): ReadonlyMap<string, Endpoint>;
  /** Whether an earlier agent has run this instance. @param key names the component and the peer */
  hasRun(key: string): boolean;
}

interface Trial {
  /** It is infinite while a knock is under way, and once one has succeeded. */
  nextAt: Millis;
  failures: number;
  /** When the last knock ended, if it succeeded. */
  provedAt?: Millis | undefined;
  obstacle?: string | undefined;
}

const keyOf = ({ component, self }: Database): string => `${component}.${self.name}`;
const othersOf = ({ self, peers }: Database): readonly Peer[] => peers.filter(({ name }) => name !== self.name);

export class Encryption implements PeerEncryption {
  readonly #options: EncryptionOptions;
  readonly #marks: EncryptionMarks;
  readonly #process: TunnelProcess;
  /** They are kept by the address of their entrance. */
  readonly #trials: Map<string, Trial> = new Map();
  /** The entrances to primaries that this host's declaration does not list. */
  readonly #undeclared: Map<string, Entrance> = new Map();
  #hosted: Hosted | undefined;
  #isAllowed = false;
  /** Why this host's tunnel does not run. */
  #failure: string | undefined;
  #timer: Timer | undefined;

  constructor(options: EncryptionOptions) {
    this.#options = options;
    this.#marks = new EncryptionMarks(join(options.directory, 'marks.json'), options.hasRun);
    this.#process = new TunnelProcess(options.runtime.processes, options.directory);
  }

  noteLevel(level: number): void {
    this.#isAllowed ||= speaks(level, 'database-tunnels');
    this.#keep();
  }

  pathsOf(database: Database, hosted: Hosted): PeerPaths {
    this.#hosted = hosted;
    this.#keep();
    return {
      entranceOf: (peer) => this.#entranceOf(database, peer),
      isEncrypted: () => this.#marks.of(keyOf(database)) === 'encrypted',
      open: (peer) => this.#open(database, peer),
      notes: (call) => this.#notes(database, call),
    };
  }

  close(hosted: Hosted): void {
    this.#hosted = undefined;
    this.#timer?.cancel();
    if (this.#process.wasStarted && !hosted.databases().some(hosted.isRunning)) this.#process.end();
  }

  /** The caller has read the database's record, so the level is known. */
  #settle(database: Database): Mark {
    const key = keyOf(database);
    if (this.#marks.of(key) === 'new') this.#marks.set(key, this.#isAllowed ? 'encrypted' : 'plain');
    return this.#marks.of(key);
  }

  #open(database: Database, peer: Peer): Endpoint {
    if (this.#settle(database) === 'plain') return peer;
    const entrance = this.#entranceOf(database, peer);
    const [trial, now] = [this.#trials.get(entrance.address), this.#options.runtime.clock.now()];
    if (trial?.provedAt !== undefined && now - trial.provedAt > PROOF_LASTS_MS)
      Object.assign(trial, { nextAt: now, provedAt: undefined });
    if (database.peers.some(({ address, port }) => address === peer.address && port === peer.port)) return entrance;
    this.#undeclared.set(entrance.address, entrance);
    this.#keep();
    return entrance;
  }

  /**
   * Its address follows from the two ends, so that it stays the same across agents without a record. All of 127.0.0.0/8 is the
   * loopback, and people use its lower half.
   */
  #entranceOf({ driver }: Database, peer: Peer): Entrance {
    const { host, tunnels } = this.#options;
    const all = tunnels();
    const own = all.get(host)!;
    const [first = 0, second, third = 0] = createHash('sha256').update(`${own.address} ${peer.address} ${peer.port}`).digest();
    return {
      address: `127.${128 + (first % 128)}.${second}.${1 + (third % 254)}`,
      port: own.port,
      wire: driver,
      via: { address: peer.address, port: (all.get(peer.name) ?? own).port },
      serverPort: peer.port,
    };
  }

  #keep(): void {
    if (this.#hosted === undefined) return;
    const { clock, log } = this.#options.runtime;
    this.#timer?.cancel();
    this.#timer = clock.after(KEEP_EVERY_MS, () => this.#keep());
    const databases = this.#hosted.databases();
    this.#marks.save();
    try {
      this.#keepTunnel(databases, this.#hosted);
      this.#failure = undefined;
    } catch (error) {
      if (this.#failure !== messageOf(error)) log.log('warn', `the tunnel for the databases cannot start: ${messageOf(error)}`);
      this.#failure = messageOf(error);
    }
    if (this.#isAllowed) for (const database of databases) this.#prove(database);
  }

  #keepTunnel(databases: readonly Database[], hosted: Hosted): void {
    const { tls, host, listenHost, tunnels } = this.#options;
    const replicated = databases.filter((database) => othersOf(database).length > 0);
    const marks = replicated.map((database) => this.#marks.of(keyOf(database)));
    const isInUse = marks.includes('encrypted');
    // An older version would not end it, so it does not start while the fleet can go back.
    if (!isInUse && !this.#isAllowed) return;
    if (replicated.length === 0) return this.#process.end();
    const all = tunnels();
    const listen = all.get(host)!;
    const owner = isInUse ? undefined : hosted.ownerOf(listen.port);
    if (owner !== undefined) throw new Error(`${owner} has its port ${listen.port}: choose another with  fleet.tunnelPort`);
    const entrances = replicated.flatMap((database) => othersOf(database).map((peer) => this.#entranceOf(database, peer)));
    this.#process.keep({
      tls,
      listen,
      listenHost,
      hosts: [...new Set([...all.values(), ...replicated.flatMap(({ peers }) => peers)].map(({ address }) => address))],
      exits: replicated.map(({ driver, self: { address, port } }) => ({ wire: driver, address, port })),
      entrances: [...entrances, ...this.#undeclared.values()],
    });
  }

  /** An instance that is encrypted already knocks too, so that `status` can name a closed port. */
  #prove(database: Database): void {
    const { clock, log } = this.#options.runtime;
    const entrances = othersOf(database).map((peer) => this.#entranceOf(database, peer));
    const trials = entrances.map((entrance) => {
      const trial = this.#trials.getOrInsertComputed(entrance.address, () => ({ nextAt: clock.now(), failures: 0 }));
      if (clock.now() < trial.nextAt) return trial;
      trial.nextAt = Number.POSITIVE_INFINITY;
      void knock(entrance, WIRES[entrance.wire]!).then((obstacle) => {
        Object.assign(trial, { obstacle, provedAt: obstacle === undefined ? clock.now() : undefined });
        if (obstacle === undefined) trial.failures = 0;
        else trial.nextAt = clock.now() + KNOCK_AGAIN_MS[++trial.failures < QUICK_KNOCKS ? 'quick' : 'later'];
      });
      return trial;
    });
    if (this.#marks.of(keyOf(database)) !== 'plain' || !trials.every(({ provedAt }) => provedAt !== undefined)) return;
    this.#marks.set(keyOf(database), 'encrypted');
    log.log('info', `${database.self.subject} has reached all its peers through the tunnel, and uses only that from now on`);
  }

  #notes(database: Database, { epoch }: Call): readonly string[] {
    const mark = epoch === undefined ? this.#marks.of(keyOf(database)) : this.#settle(database);
    if (mark === 'new' || othersOf(database).length === 0) return [];
    const obstacles = this.#obstaclesOf(database, mark);
    if (mark === 'encrypted') return obstacles;
    if (!this.#isAllowed) return ['replication is not encrypted until  reknit upgrade finish'];
    return (obstacles.length > 0 ? obstacles : ['the tunnel is being tried']).map(
      (obstacle) => `replication is not encrypted yet: ${obstacle}`,
    );
  }

  /** A server that does not answer behind its tunnel matters only to a change-over. Otherwise its own condition says so. */
  #obstaclesOf(database: Database, mark: Mark): readonly string[] {
    if (this.#failure !== undefined) return [`the tunnel cannot start: ${this.#failure}`];
    const obstacles = othersOf(database).flatMap((peer) => {
      const { obstacle, failures = 0 } = this.#trials.get(this.#entranceOf(database, peer).address) ?? {};
      if (obstacle === undefined || failures < QUICK_KNOCKS) return [];
      if (obstacle === NO_ENTRANCE) return `${obstacle}: see ${this.#process.logFile}`;
      if (obstacle.startsWith(NO_TUNNEL)) return `${obstacle}: check that host, and open the ports that  reknit ports  lists`;
      return mark === 'plain' ? `${peer.subject} does not answer through the tunnel (${obstacle})` : [];
    });
    return [...new Set(obstacles)];
  }
}
