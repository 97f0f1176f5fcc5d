// The server of the benchmark on a test machine, with its visitors and the pages that its monitors have sent.
import type { ChildProcessWithoutNullStreams } from 'node:child_process';
import { readFileSync } from 'node:fs';
import { join } from 'node:path';
import { createInterface } from 'node:readline';
import { setTimeout as sleep } from 'node:timers/promises';
import type { Monitor } from '../report/results.js';
import type { Harm } from './faults.js';
import { addPackages, bootMachine, CHECKOUT, debianPackage, type TestMachine } from './machine.js';

const FILES = 'bench/src/watch/server';
const INSIDE = `/opt/checkout/${FILES}`;
/** A harm to visitors is present if two visits of this last time have failed. Each kind of visit comes several times in it. */
const RECENT_MS = 15_000;
const START_MS_MAX = 90_000;

export const MONIT_CONFIGURATION: string = readFileSync(join(CHECKOUT, FILES, 'monit.conf'), 'utf8');

/** What runs on a server. All have the same outside, and serve the same visitors. */
export interface Site {
  /** It lies beside this file, and has setup.sh and functions.sh. The latter follows that of the shop. */
  readonly folder: string;
  /** Debian's packages that the test machine lacks. */
  readonly packages?: readonly string[];
}

const SHOP: Site = { folder: 'server' };

export interface Traffic {
  readonly visitsPerSecond?: number;
  readonly scansPerSecond?: number;
  /** Ten long polls and ten WebSockets. */
  readonly hasOpenTabs?: boolean;
}

export const LIGHT: Traffic = { visitsPerSecond: 2 };

export interface Page {
  readonly at: number;
  readonly monitor: Monitor;
  readonly text: string;
  /** It reports the end of a problem. */
  readonly isEnd: boolean;
}

export interface Visit {
  readonly at: number;
  readonly path: string;
  /** The status, or the code of an error. */
  readonly answer: number | string;
}

export class Server implements AsyncDisposable {
  readonly pages: Page[] = [];
  readonly visits: Visit[] = [];
  readonly #machine: TestMachine;
  readonly #functions: string;
  #world: ChildProcessWithoutNullStreams | undefined;
  #hasTestPage = false;

  private constructor(machine: TestMachine, folder: string) {
    this.#machine = machine;
    this.#functions = [...new Set([INSIDE, folder])].map((each) => `. ${each}/functions.sh`).join('\n');
  }

  /** Returns when the server is well under light traffic. No monitor runs yet, unless `prepare` starts one. */
  static async start(prepare = '', site: Site = SHOP): Promise<Server> {
    const folder = join(INSIDE, '..', site.folder);
    const server = new Server(await bootMachine(), folder);
    try {
      if (site.packages !== undefined) await addPackages(server.#machine, site.packages);
      await server.run(`. ${INSIDE}/network.sh`);
      server.#startWorld();
      await server.run(`. ${folder}/setup.sh\ncd\n${prepare}`);
      await server.run('wait_for_shop');
      server.setTraffic(LIGHT);
      if (!(await server.waitForHarms((harms) => harms.length === 0, START_MS_MAX))) throw new Error(await server.describe());
      return server;
    } catch (error) {
      await server[Symbol.asyncDispose]();
      throw error;
    }
  }

  /** Runs shell commands as root, with the functions of functions.sh. */
  run(script: string): Promise<string> {
    return this.#machine.run(`${this.#functions}\n${script}`);
  }

  setTraffic(traffic: Traffic): void {
    this.#world?.stdin.write(`${JSON.stringify(traffic)}\n`);
  }

  /** Packages that are installed already are installed again, as in an upgrade. */
  async install(...packages: readonly string[]): Promise<void> {
    for (const name of packages) await this.#machine.write(`/tmp/${name}.deb`, await debianPackage(name));
    // The lock keeps the backup away from a database that is being upgraded. A failed backup would deserve its page.
    await this.run(
      `DEBIAN_FRONTEND=noninteractive flock --close /var/backups/shop dpkg --install ${packages.map((name) => `/tmp/${name}.deb`).join(' ')}`,
    );
  }

  /** Its test page proves that a silence is not that of a broken channel. */
  async startReknit(command = 'reknit watch --enable --page http://192.0.2.2:9000/'): Promise<void> {
    const output = await this.run(command);
    for (const end = Date.now() + START_MS_MAX; !this.#hasTestPage; await sleep(100))
      if (Date.now() > end) throw new Error(`no test page has arrived from Reknit:\n${output}`);
  }

  /** Its first cycle begins at once. Returns its version. */
  async startMonit(): Promise<string> {
    await this.#machine.write('/etc/monit/conf.d/shop', MONIT_CONFIGURATION);
    await this.install('monit');
    return this.run(`pgrep -x monit >/dev/null; monit -V | grep -om 1 '[0-9][0-9.]*'`);
  }

  /** Adds what `systemctl --failed` and `docker ps` show as a page, if it is new. */
  async lookWithCommands(): Promise<void> {
    const { stdout } = await this.#machine.try(`systemctl --failed --plain --no-legend
      docker ps --all --format '{{.Names}} {{.Status}}' | grep -vP '^\\S+ Up (?!.*(unhealthy|Paused))'`);
    const subjectOf = (line: string): string | undefined => line.split(' ')[0];
    for (const text of stdout.split('\n').filter(Boolean))
      if (!this.pages.some((page) => page.monitor === 'commands' && subjectOf(page.text) === subjectOf(text)))
        this.pages.push({ at: Date.now(), monitor: 'commands', text, isEnd: false });
  }

  /** Asks no monitor. */
  async harms(): Promise<readonly Harm[]> {
    const hidden = (await this.run('hidden_harms 2>/dev/null')).split('\n').filter(Boolean) as Harm[];
    return this.failedVisits(Date.now() - RECENT_MS).length >= 2 ? ['visits', ...hidden] : hidden;
  }

  /** Returns false if the time is up. */
  async waitForHarms(isMet: (harms: readonly Harm[]) => boolean, limitMs: number): Promise<boolean> {
    const end = Date.now() + limitMs;
    while (!isMet(await this.harms())) {
      if (Date.now() > end) return false;
      await sleep(2000);
    }
    return true;
  }

  /** Throws if any visit has failed so far. */
  async requireWell(): Promise<void> {
    if (this.visits.length === 0 || this.failedVisits(0).length > 0 || (await this.harms()).length > 0)
      throw new Error(`the server was not well before the fault; ${this.describeVisits(0)}\n${await this.describe()}`);
  }

  failedVisits(since: number): readonly Visit[] {
    return this.visits.filter(({ at, answer }) => at >= since && answer !== 200);
  }

  /** Says how the visitors fare, and what the server has logged last. */
  async describe(): Promise<string> {
    const stdout = await this.#ask('last_logs');
    return `harms: ${(await this.harms()).join(', ') || 'none'}; ${this.describeVisits(Date.now() - RECENT_MS)}\n${stdout}`;
  }

  describeVisits(since: number): string {
    const failed = this.failedVisits(since);
    const kinds = new Set(failed.map(({ path, answer }) => `${path} ${answer}`));
    const all = this.visits.filter(({ at }) => at >= since).length;
    return `${failed.length} of ${all} visits failed${kinds.size === 0 ? '' : ` (${[...kinds].join(', ')})`}`;
  }

  reknitStatus(): Promise<string> {
    return this.#ask('reknit status; reknit incidents; reknit logs -n 20 agent');
  }

  [Symbol.asyncDispose](): Promise<void> {
    return this.#machine.stop();
  }

  /** Returns all output, also of commands that fail. */
  async #ask(script: string): Promise<string> {
    return (await this.#machine.try(`exec 2>&1\n${this.#functions}\n${script}`)).stdout;
  }

  #startWorld(): void {
    this.#world = this.#machine.spawn(`exec nsenter --net=/run/netns/outside node ${INSIDE}/world.mjs`);
    this.#world.stderr.on('data', (text: Buffer) => process.stderr.write(text));
    this.#world.stdin.on('error', () => undefined);
    createInterface(this.#world.stdout).on('line', (line) => {
      const event: Page | Visit | { readonly isTestPage: true } = JSON.parse(line);
      if ('monitor' in event) this.pages.push(event);
      else if ('path' in event) this.visits.push(event);
      else this.#hasTestPage = true;
    });
  }
}
