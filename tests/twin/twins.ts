// biome-ignore-all lint/suspicious/noTemplateCurlyInString: it is what stands in a reknit.yaml
// Two equal servers in a used state. One is left alone, and Reknit takes the other through its operations. After each of them the two
// must be equal, or Reknit must have named the difference beforehand.
import fs from 'node:fs';
import { basename, join } from 'node:path';
import type { HealthCondition } from '@reknit/health';
import { afterAll, beforeAll, describe, expect, test, vi } from 'vitest';
import { freePortBlock } from '../support/ports.js';
import { ACCOUNT, isRoot, scratch } from '../support/postgres-servers.js';
import { type Ended, type Running, Workbench } from '../support/reknit-command.js';
import {
  CHANGES_OF_PRIMARY,
  type Database,
  OPERATIONS,
  type Operation,
  PASSWORD,
  type Release,
  type Server,
  type State,
} from './database.js';

const INSTANCES = [1, 2] as const;
const PATIENCE = { timeout: 90_000, interval: 500 };

/** Declares one test for each operation. They run in order, on servers that are in all these states at once. */
export function describeTwins<Name extends string>(
  title: string,
  database: Database<Name>,
  names: readonly NoInfer<Name>[],
  operations: readonly Operation[] = OPERATIONS,
): void {
  describe(`${title} with ${names.join(', ')}`, () => {
    let twins: Twins;
    beforeAll(async () => {
      const states = new Map<string, State>([
        ['data', database.data],
        ...names.map((name) => [name, database.states[name]] as const),
      ]);
      twins = new Twins(database, states, await freePortBlock());
      await twins.prepare();
    });
    afterAll(() => twins.close());
    test.for(operations)('equals its twin after %s', async (operation, { onTestFailed }) => {
      onTestFailed(() => console.error(twins.output));
      await twins.undergo(operation);
    });
  });
}

class Twins {
  readonly #bench = new Workbench();
  readonly #top = fs.mkdtempSync(join(scratch(), 'reknit-twins-'));
  readonly #database: Database;
  readonly #states: ReadonlyMap<string, State>;
  readonly #storePort: number;
  readonly #alone: Server;
  readonly #instances: readonly Server[];
  readonly #stops = new Map<Server, Release>();
  readonly #unmounts: Release[] = [];
  #primary: Server;
  #up: Running | undefined;
  #beforeMistake = '';

  constructor(database: Database, states: ReadonlyMap<string, State>, firstPort: number) {
    const serverIn = (home: string, number: number): Server => ({
      port: firstPort + 20 + number,
      home: join(this.#top, home),
      data: join(this.#top, home, `db-${number}`),
    });
    this.#database = database;
    this.#states = states;
    this.#storePort = firstPort;
    this.#alone = serverIn('alone', 0);
    this.#instances = INSTANCES.map((number) => serverIn('managed', number));
    this.#primary = this.#instances[0]!;
  }

  get output(): string {
    return this.#up?.output ?? '';
  }

  async prepare(): Promise<void> {
    for (const directory of [this.#top, this.#bench.directory]) fs.chmodSync(directory, 0o755);
    const passwords = ['POSTGRES', 'REPLICATION', 'REDIS'].map((name) => `${name}_PASSWORD=${PASSWORD}\n`);
    fs.writeFileSync(this.#bench.path('db.env'), passwords.join(''), { mode: 0o600 });
    await this.#onBoth(async (server) => {
      fs.mkdirSync(server.home);
      for (const { mount } of this.#states.values()) if (mount !== undefined) this.#unmounts.push(mount(server.home));
      if (ACCOUNT.ids !== undefined) fs.chownSync(server.home, ACCOUNT.ids.uid, ACCOUNT.ids.gid);
      await this.#database.create(server, this.#settingsOf(server));
      for (const { arrange } of this.#states.values()) await arrange?.(server);
      this.#stops.set(server, await this.#database.start(server));
      for (const { prepare } of this.#states.values()) await prepare?.(server);
    });
  }

  async undergo(operation: Operation): Promise<void> {
    await this.#leadUpTo(operation);
    const excused = [...this.#states.values()].filter(({ loss }) => loss?.in.includes(operation));
    if (operation !== 'adoption')
      for (const words of [...excused.map(({ loss }) => loss!.named), ...this.#refusals])
        await expect.poll(async () => (await this.#condition())?.reason, PATIENCE).toMatch(words);
    if (operation === 'restore') await this.#makeMistake();
    const before = this.#primary;
    const pid = await this.#database.pidOf(before);
    const ports = this.#instances.map(({ port }) => port);
    // Reknit takes no part in the start of a server that has left, so it could name no obstacle.
    const [obstacle] = operation === 'leave' ? [] : [...this.#states.values()].flatMap((state) => state.obstacle ?? []);
    const releases: (Release | undefined)[] = [];
    try {
      for (const { occupy } of this.#states.values()) releases.push(await occupy?.(before, ports));
      await (obstacle === undefined ? this.#perform(operation, pid) : this.#performDespite(obstacle, operation, pid));
      if (operation !== 'leave') this.#primary = await this.#settle();
      // After a crash, the last primary may be back before its replica is ready. An obstacle may cause a crash.
      if (operation !== 'crash' && obstacle === undefined)
        expect(this.#primary !== before).toBe(CHANGES_OF_PRIMARY.includes(operation) && !this.#isKeptBy(operation));
    } finally {
      for (const release of releases) await release?.();
    }
    const { change } = this.#database;
    if (operation === 'apply') expect(await change.read(this.#primary)).toBe(change.value);
    for (const [name, state] of this.#states) {
      if (state.read === undefined || excused.includes(state)) continue;
      const [expected, found] = await this.#onBoth(state.read);
      expect.soft(found, name).toEqual(expected);
    }
  }

  async close(): Promise<void> {
    if (this.#up !== undefined) await this.#command('down');
    for (const stop of this.#stops.values()) await stop();
    await this.#bench.close();
    for (const unmount of this.#unmounts) await unmount();
    fs.rmSync(this.#top, { recursive: true, force: true });
  }

  async #leadUpTo(operation: Operation): Promise<void> {
    if (operation === 'restore') {
      const { name, value } = this.#database.change;
      this.#declare({ [name]: value }, { to: join(this.#top, 'backups'), scratch: join(this.#top, 'scratch') });
      await this.#succeed('apply', '-f', 'reknit.yaml', ...this.#confirmation('apply'));
      this.#primary = await this.#settle();
    }
    for (const { renew } of this.#states.values()) if (renew !== undefined) await this.#onBoth(renew);
  }

  async #makeMistake(): Promise<void> {
    await this.#succeed('backup', 'now', '--component', 'db');
    this.#beforeMistake = new Date().toISOString();
    await this.#database.spoil(this.#primary);
  }

  async #perform(operation: Operation, pid: number): Promise<unknown> {
    const { change } = this.#database;
    switch (operation) {
      case 'adoption':
        await this.#stops.get(this.#primary)!();
        this.#stops.delete(this.#primary);
        this.#declare({});
        return this.#start();
      case 'restart':
        await this.#succeed('down');
        await this.#up?.ended();
        return this.#start();
      case 'apply':
        this.#declare({ [change.name]: change.value });
        return this.#succeed('apply', '-f', 'reknit.yaml', ...this.#confirmation(operation));
      case 'switchover':
        return this.#endWithWrite('switchover', 'db', ...this.#confirmation(operation));
      case 'restore':
        return this.#endWithWrite('restore', '--component', 'db', '--to', this.#beforeMistake, '--confirm', 'db');
      case 'leave':
        return this.#leave();
      case 'crash':
        process.kill(pid, 'SIGKILL');
        return this.#up?.said(/is the primary, in epoch/, this.output.length);
    }
  }

  async #performDespite({ named, raise }: NonNullable<State['obstacle']>, operation: Operation, pid: number): Promise<void> {
    const remove = raise(this.#primary);
    let failure: Promise<unknown>;
    try {
      if (operation !== 'adoption') await expect.poll(async () => (await this.#condition())?.reason, PATIENCE).toMatch(named);
      const [up, from] = [this.#up, this.output.length];
      let isOver = false;
      failure = this.#perform(operation, pid)
        .then(() => undefined, String)
        .finally(() => (isOver = true));
      await expect.poll(() => isOver || named.test(this.output.slice(this.#up === up ? from : 0)), PATIENCE).toBe(true);
    } finally {
      await remove();
    }
    if ((await failure) === undefined) return;
    expect([operation, await failure]).toEqual([expect.stringMatching(/apply|switchover|restore/), expect.stringMatching(named)]);
    await this.#settle();
    await this.#perform(operation, pid);
  }

  async #leave(): Promise<void> {
    const primary = this.#primary;
    for (const { data } of [...this.#instances.filter((each) => each !== primary), primary])
      await this.#succeed('stop', basename(data));
    await this.#succeed('down');
    this.#stops.set(primary, await this.#database.leave(primary));
  }

  /** Runs a command that ends by verifying a write. */
  async #endWithWrite(...words: readonly string[]): Promise<void> {
    const { code, output, errors } = await this.#command(...words);
    expect(code, output + errors).toBe(this.#refusals.length === 0 ? 0 : 1);
    for (const refusal of this.#refusals) expect(errors).toMatch(refusal);
  }

  #confirmation(operation: Operation): readonly string[] {
    return [...this.#states.values()].some(({ loss }) => loss?.in.includes(operation)) ? ['--confirm', 'db'] : [];
  }

  /** Whether a state that a switchover would lose must survive this operation. */
  #isKeptBy(operation: Operation): boolean {
    return this.#confirmation('switchover').length > 0 && this.#confirmation(operation).length === 0;
  }

  get #refusals(): readonly RegExp[] {
    return [...this.#states.values()].flatMap(({ refusal }) => refusal ?? []);
  }

  /** Returns the primary, once it could fail over. */
  #settle(): Promise<Server> {
    return vi.waitFor(async () => {
      const condition = await this.#condition();
      const roles = (condition?.roles ?? []).map(({ role, isStreaming }) => (isStreaming === true ? 'streaming' : role));
      expect(roles.toSorted(), condition?.reason).toEqual(['primary', 'streaming']);
      expect(condition?.whyNoFailover).toBeUndefined();
      return this.#instances[roles.indexOf('primary')]!;
    }, PATIENCE);
  }

  #declare(changed: object, backup?: object): void {
    const first = this.#instances[0]!;
    const { driver, settings } = this.#database.declare(this.#settingsOf(first));
    const db = {
      driver,
      instances: INSTANCES.length,
      ports: first.port,
      data: join(first.home, '${subject}'),
      envFile: 'db.env',
      ...(isRoot && { user: 'postgres' }),
      settings: { ...settings, ...changed },
      replication: { adopt: 'db-1' },
      backup,
      rollout: { pause: '1s' },
    };
    const file = { cluster: { nodes: 1, clientPort: this.#storePort }, components: { db } };
    fs.writeFileSync(this.#bench.path('reknit.yaml'), JSON.stringify(file));
  }

  #settingsOf({ home }: Server): Readonly<Record<string, string>> {
    return Object.assign({}, ...[...this.#states.values()].map(({ settings }) => settings?.(home)));
  }

  #start(): Promise<string> {
    this.#up = this.#bench.start('up', '-f', 'reknit.yaml');
    return this.#up.said(/Ctrl-C stops/);
  }

  async #condition(): Promise<HealthCondition | undefined> {
    const { conditions } = JSON.parse((await this.#command('status', '--json')).output) as {
      conditions: readonly HealthCondition[];
    };
    return conditions.find(({ id }) => id === 'component/db');
  }

  async #succeed(...words: readonly string[]): Promise<void> {
    const { code, output, errors } = await this.#command(...words);
    expect(code, output + errors).toBe(0);
  }

  #command(...words: readonly string[]): Promise<Ended> {
    return this.#bench.start(...words).ended();
  }

  #onBoth<Result>(act: (server: Server) => Promise<Result>): Promise<Result[]> {
    return Promise.all([this.#alone, this.#primary].map(act));
  }
}
