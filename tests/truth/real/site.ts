// biome-ignore-all lint/suspicious/noTemplateCurlyInString: it is what stands in a reknit.yaml
// The addresses and files of one run. Each run has loopback addresses of its own, so that many can run at once.
import { randomBytes, randomInt } from 'node:crypto';
import { mkdirSync, mkdtempSync, writeFileSync } from 'node:fs';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { freePortBlock } from '../../support/ports.js';
import { instancesOf } from '../timeline.js';
import {
  COMPONENTS,
  type Component,
  DECLARED,
  FIRST_VERSIONS,
  HOSTS,
  type Host,
  INSTANCES,
  type StoreKind,
  type Versions,
} from '../world.js';

const MACHINES = [...HOSTS, 'store', 'trial', 'restored', 'services'] as const;
type Machine = (typeof MACHINES)[number];

/** It answers with its host's name and its version, unless that version or the file broken/COMPONENT-HOST says how to fail. */
const SERVICE = `
const { readFileSync } = require('node:fs');
const [component, address] = process.argv.slice(2);
const host = require('node:path').basename(process.env.TRUTH_MACHINE);
const version = process.env.VERSION;
const inborn = version.startsWith('v') ? '' : version;
const breakage = () => { try { return readFileSync('broken/' + component + '-' + host, 'utf8'); } catch { return inborn; } };
const crashIfBroken = () => { if (breakage() === 'crash') { console.error('broken on purpose'); process.exit(1); } };
crashIfBroken();
setInterval(crashIfBroken, 200);
const server = require('node:http').createServer((_, response) => {
  if (breakage() !== 'hang') response.writeHead(breakage() === '' ? 200 : 503).end(host + ' ' + version);
});
const listen = () => server.listen(Number(process.env.PORT), address);
// The hosts share this address, so a second copy of an instance waits for the port.
server.on('error', () => setTimeout(listen, 200));
listen();
`;

export const newKey = (): string => `${randomBytes(32).toString('hex')}\n`;

export class Site {
  readonly directory: string = mkdtempSync(join(tmpdir(), 'reknit-truth-'));
  readonly place: string = this.path('share', 'vault');
  readonly keyFile: string = this.path('backup.key');
  readonly #network = `127.${randomInt(1, 255)}.${randomInt(256)}`;
  readonly #firstPort: number;
  /** All of reknit.yaml but the components. */
  #sections: object = {};

  static async create(): Promise<Site> {
    return new Site(await freePortBlock(10));
  }

  private constructor(firstPort: number) {
    this.#firstPort = firstPort;
  }

  path(...parts: readonly string[]): string {
    return join(this.directory, ...parts);
  }

  addressOf(machine: Machine): string {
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

  brokenFile(component: Component, host: Host): string {
    return this.path('broken', `${component}-${host}`);
  }

  writeFiles(store: StoreKind, pagesUrl: string): void {
    const hosts = Object.fromEntries(HOSTS.map((host) => [host, `${this.addressOf(host)}:${this.agentPort}`]));
    const fleet = { name: 'shop', hosts, secret: 'secret' };
    this.#sections = {
      ...(store === 'members'
        ? { fleet, cluster: { nodes: 'per-host', clientPort: this.#firstPort }, backup: this.#backup() }
        : { fleet: { ...fleet, store: [new URL(this.clientUrl('store')).host] } }),
      pages: [{ webhook: pagesUrl, resolved: true }],
    };
    mkdirSync(this.path('broken'));
    writeFileSync(this.path('service.cjs'), SERVICE);
    writeFileSync(this.path('secret'), randomBytes(32), { mode: 0o600 });
    writeFileSync(this.keyFile, newKey(), { mode: 0o600 });
    this.writeVersions(FIRST_VERSIONS);
  }

  writeVersions({ orders, web }: Versions): void {
    const components = { orders: this.#component('orders', 'stop', orders), web: this.#component('web', 'run', web) };
    writeFileSync(this.path('reknit.yaml'), JSON.stringify({ ...this.#sections, components }, null, 2));
  }

  /** The copy of production's file that an operator makes for a trial: one member, and the same backup. */
  writeTrialFile(): void {
    const fleet = { name: 'shop', hosts: { trial: `${this.addressOf('trial')}:${this.agentPort}` }, secret: 'secret' };
    const file = { fleet, cluster: { nodes: 'per-host', clientPort: this.#firstPort }, backup: this.#backup() };
    writeFileSync(this.path('trial.yaml'), JSON.stringify(file, null, 2));
  }

  #portOf(instance: string): number {
    return this.#firstPort + 5 + COMPONENTS.flatMap(instancesOf).indexOf(instance);
  }

  #backup(): object {
    return { to: this.place, keyFile: this.keyFile, verifyEvery: `${DECLARED.verifyEveryMs}ms` };
  }

  #component(name: Component, whenCutOff: 'stop' | 'run', version: string): object {
    const { everyMs, timeoutMs, failures } = DECLARED.probe;
    const address = this.addressOf('services');
    return {
      driver: 'process',
      command: [process.execPath, 'service.cjs', name, address],
      env: { VERSION: version },
      instances: INSTANCES[name],
      ports: this.#portOf(`${name}-1`),
      whenCutOff,
      start: { within: `${DECLARED.startWithinMs}ms` },
      detect: [{ http: `http://${address}:\${port}/`, every: `${everyMs}ms`, timeout: `${timeoutMs}ms`, failures }],
    };
  }
}
