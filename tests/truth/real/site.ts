// The addresses and files of one run. Each run has loopback addresses of its own, so that many can run at once.
import { randomBytes, randomInt } from 'node:crypto';
import { mkdirSync, mkdtempSync, writeFileSync } from 'node:fs';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { freePortBlock } from '../../support/ports.js';
import { declareComponents, SHARDS } from '../declaration.js';
import {
  DECLARED,
  type Deployment,
  type Edition,
  FIRST_EDITION,
  HOSTS,
  type Host,
  hasBackup,
  instancesOf,
  isCommand,
  isFleet,
  JOB,
  KEYSPACE,
  type PlannedStep,
  UNMIGRATED,
} from '../world.js';

/** An instance that has answered. */
export interface Answer {
  readonly instance: string;
  readonly host: Host;
  readonly pid: number;
  readonly version?: string;
}

const MACHINES = [...HOSTS, 'store', 'trial', 'restored', 'services'] as const;
type Machine = (typeof MACHINES)[number];

/** It answers with its host's name, its version and its pid, unless that version or the file broken/INSTANCE-HOST says how to fail. */
const SERVICE = `
const { readFileSync } = require('node:fs');
const [instance, address] = process.argv.slice(2);
const host = require('node:path').basename(process.env.RIG_HOST);
const version = process.env.VERSION;
const inborn = version.startsWith('v') ? '' : version;
const breakage = () => { try { return readFileSync('broken/' + instance + '-' + host, 'utf8'); } catch { return inborn; } };
const crashIfBroken = () => { if (breakage() === 'crash') { console.error('broken on purpose'); process.exit(1); } };
crashIfBroken();
setInterval(crashIfBroken, 200);
const server = require('node:http').createServer((_, response) => {
  if (breakage() !== 'hang') response.writeHead(breakage() === '' ? 200 : 503).end([host, version, process.pid].join(' '));
});
const listen = () => server.listen(Number(process.env.PORT), address);
// The hosts share this address, so a second copy of an instance waits for the port.
server.on('error', () => setTimeout(listen, 200));
listen();
`;

export const newKey = (): string => `${randomBytes(32).toString('hex')}\n`;

export class TruthSite {
  readonly directory: string = mkdtempSync(join(tmpdir(), 'reknit-truth-'));
  readonly place: string = this.path('share', 'vault');
  readonly keyFile: string = this.path('backup.key');
  readonly #network = `127.${randomInt(1, 255)}.${randomInt(256)}`;
  readonly #deployment: Deployment;
  readonly #firstPort: number;
  /** All of reknit.yaml but the components. */
  #sections: object = {};

  static async create(deployment: Deployment): Promise<TruthSite> {
    return new TruthSite(deployment, await freePortBlock(10));
  }

  private constructor(deployment: Deployment, firstPort: number) {
    this.#deployment = deployment;
    this.#firstPort = firstPort;
  }

  path(...parts: readonly string[]): string {
    return join(this.directory, ...parts);
  }

  addressOf(machine: Machine): string {
    // Only on this address do agents see that they share a port, and stop an instance before they start it elsewhere.
    if (machine === 'services' || (machine === 'a' && !isFleet(this.#deployment))) return '127.0.0.1';
    return `${this.#network}.${MACHINES.indexOf(machine) + 1}`;
  }

  clientUrl(machine: Machine): string {
    return `http://${this.addressOf(machine)}:${this.#firstPort}`;
  }

  peerUrl(machine: Machine): string {
    return `http://${this.addressOf(machine)}:${this.#firstPort + 1}`;
  }

  get agentPort(): number {
    return this.#firstPort + 3;
  }

  instanceUrl(instance: string): string {
    return `http://${this.addressOf('services')}:${this.#portOf(instance)}/`;
  }

  get keyspaceUrls(): readonly string[] {
    return this.#deployment.hosts.map((host) => `http://${this.addressOf(host)}:${this.#portOf(KEYSPACE)}`);
  }

  databaseAt(index: number): { readonly host: Host; readonly address: string; readonly port: number } {
    const [host, offset] = isFleet(this.#deployment) ? [HOSTS[index]!, 0] : [HOSTS[0], index];
    return { host, address: this.addressOf(host), port: this.#portOf('db-1') + offset };
  }

  brokenFile(instance: string, host: Host): string {
    return this.path('broken', `${instance}-${host}`);
  }

  writeFiles(pagesUrl: string, steps: readonly PlannedStep[]): void {
    // Version 0.1.0 does not know this field.
    const remote = steps.some(({ step }) => isCommand(step) || step.kind === 'stop-fleet') && { remoteCommands: true };
    const deployment = this.#deployment;
    const hosts = Object.fromEntries(HOSTS.map((host) => [host, `${this.addressOf(host)}:${this.agentPort}`]));
    const store = deployment.store === 'external' && { store: [new URL(this.clientUrl('store')).host] };
    const keyspace = { shards: SHARDS, replicas: deployment.hosts.length, clientPort: this.#portOf(KEYSPACE) };
    const keyspaces = deployment.workload === 'keyspaces' && { keyspaces: { [KEYSPACE]: keyspace } };
    this.#sections = {
      ...(isFleet(deployment) && { fleet: { name: 'shop', hosts, secret: 'secret', ...store, ...remote } }),
      ...(!store && { cluster: { nodes: isFleet(deployment) ? 'per-host' : 1, clientPort: this.#firstPort, ...keyspaces } }),
      ...(hasBackup(deployment) && { backup: this.#backup() }),
      pages: [{ webhook: pagesUrl, resolved: true }],
    };
    for (const folder of ['broken', 'migrated', 'tmp']) mkdirSync(this.path(folder));
    writeFileSync(this.path('service.cjs'), SERVICE);
    writeFileSync(this.path('secret'), randomBytes(32), { mode: 0o600 });
    writeFileSync(this.keyFile, newKey(), { mode: 0o600 });
    this.writeEdition(FIRST_EDITION);
  }

  writeEdition(edition: Edition): void {
    const address = this.addressOf('services');
    const service = { command: [process.execPath, 'service.cjs', `\${subject}`, address] };
    const job = { command: ['sh', '-c', `test $VERSION != ${UNMIGRATED} && touch migrated/$VERSION`] };
    const components = declareComponents(this.#deployment, edition, {
      address,
      firstPortOf: (component) => this.#portOf(`${component}-1`),
      fieldsOf: (name) => (name === 'db' ? {} : name === JOB ? job : service),
    });
    writeFileSync(this.path('reknit.yaml'), JSON.stringify({ ...this.#sections, components }, null, 2));
  }

  /** The copy of production's file that an operator makes for a trial: one member, and the same backup. */
  writeTrialFile(): void {
    const fleet = { name: 'shop', hosts: { trial: `${this.addressOf('trial')}:${this.agentPort}` }, secret: 'secret' };
    const file = { fleet, cluster: { nodes: 'per-host', clientPort: this.#firstPort }, backup: this.#backup() };
    writeFileSync(this.path('trial.yaml'), JSON.stringify(file, null, 2));
  }

  /** A database and a keyspace take the port of `orders`, which is not deployed beside them. */
  #portOf(instance: string): number {
    return this.#firstPort + 6 + instancesOf('web').indexOf(instance);
  }

  #backup(): object {
    return { to: this.place, keyFile: this.keyFile, verifyEvery: `${DECLARED.verifyEveryMs}ms` };
  }
}
