// The component NAME-proxy, which every host runs for a database with `replication.proxy`.
import { fileURLToPath } from 'node:url';
import { LOG_DEFAULTS, proxyNameOf } from '@reknit/config';
import { ADDRESS_VARIABLE } from '../kinds/kind.js';
import type { ProcessComponent } from '../process/component.js';
import type { ProxySettings } from './proxy.js';

/** It stands for the program in a declaration, which therefore stays the same when an upgrade moves Reknit or Node.js. */
const PROXY_PROGRAM = 'reknit-proxy:';

export const isProxy = ({ command }: ProcessComponent): boolean => command[0] === PROXY_PROGRAM;

export const withProxyProgram = (command: readonly string[]): readonly string[] =>
  command[0] === PROXY_PROGRAM
    ? [process.execPath, '--max-semi-space-size=1', fileURLToPath(new URL('proxy-main.js', import.meta.url)), ...command.slice(1)]
    : command;

export interface ProxyHost {
  readonly name: string;
  readonly address: string;
  /** Its position in the fleet, counted from 1. It keeps the names of the instances apart. */
  readonly number: number;
}

/** @param host undefined without a fleet */
export function proxyOf(database: ProcessComponent, host: ProxyHost | undefined): ProcessComponent | undefined {
  const { proxyPort: port, routePort, peers = [] } = database.replication ?? {};
  if (port === undefined || routePort === undefined) return undefined;
  const name = proxyNameOf(database.name);
  const address = host?.address.replace(/^\[|\]$/g, '') ?? '127.0.0.1';
  const targets = peers.map((peer) => ({ address: peer.address, port: peer.port }));
  const settings: ProxySettings = { component: database.name, address, port, routePort, peers: targets };
  const listener = `${host?.address ?? address}:${port}`;
  return {
    driver: 'process',
    name,
    instances: 1,
    ...(host === undefined ? {} : { firstInstance: host.number }),
    command: [PROXY_PROGRAM, JSON.stringify(settings)],
    cwd: '/',
    env: { [ADDRESS_VARIABLE]: address },
    ports: [port],
    stop: { signal: 'SIGTERM' },
    log: LOG_DEFAULTS,
    config: [],
    // A regular probe would open a connection to the database each time.
    detect: [],
    verify: { probes: [{ probe: { kind: 'tcp', name: `tcp ${listener}`, address: listener }, timeoutMs: 5000 }] },
    policy: {
      mode: 'active',
      dependsOn: [],
      maxConcurrent: 1,
      group: name,
      ...(host === undefined ? {} : { hosts: [host.name], whenCutOff: 'run' }),
    },
  };
}
