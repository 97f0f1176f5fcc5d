// The settings of `reknit init`. The first run records them in DIR/init.json, so that a machine that is added later gets the same.
import { isIP } from 'node:net';
import { invalidError, type OperationError } from '../common/operation-error.js';

export interface Machine {
  readonly name: string;
  /** An IP address or a DNS name, without brackets. */
  readonly address: string;
}

export interface InitSettings {
  readonly name: string;
  readonly insecure: boolean;
  readonly remoteCommands: boolean;
  /** Peers use the next port. */
  readonly clientPort: number;
  /** The agent's metrics use the next port. */
  readonly agentPort: number;
  readonly configDir: string;
  readonly data: string;
  readonly program: string;
}

/** The files in deploy/ name these paths. */
export const INIT_DEFAULTS: InitSettings = {
  name: 'reknit',
  insecure: false,
  remoteCommands: false,
  clientPort: 2379,
  agentPort: 7400,
  configDir: '/etc/reknit',
  data: '/var/lib/reknit',
  program: '/usr/local/bin/reknit',
};

export const hostPort = ({ address }: Machine, port: number): string =>
  isIP(address) === 6 ? `[${address}]:${port}` : `${address}:${port}`;

const NAME = /^[a-z0-9]([a-z0-9.-]{0,62}[a-z0-9])?$/;
/** The last label has a letter, so that a mistyped IP address does not pass as a name. */
const DNS_NAME = /^([a-z0-9]([a-z0-9-]*[a-z0-9])?\.)*[a-z]([a-z0-9-]*[a-z0-9])?$/;
const HOSTS_FORM = 'write NAME=ADDRESS for each machine, such as a=10.0.0.1,b=10.0.0.2,c=10.0.0.3';

/** Parses the value of --hosts. @throws OperationError */
export function parseMachines(text: string): readonly Machine[] {
  const machines = text.split(',').map((item) => parseMachine(item.trim()));
  for (const field of ['name', 'address'] as const) {
    const twice = machines.map((machine) => machine[field]).find((value, at, all) => all.indexOf(value) !== at);
    if (twice !== undefined) throw invalidError(`--hosts has the ${field} ${twice} twice`, 'give each machine its own');
  }
  return machines;
}

/** @param lead begins an error @throws OperationError */
export function parseMachine(item: string, lead: string = '--hosts holds'): Machine {
  const refusal = (cure: string): OperationError => invalidError(`${lead} ${JSON.stringify(item)}`, cure);
  const [, name, given] = /^([^=]+)=([^=]+)$/.exec(item) ?? [];
  if (name === undefined || given === undefined) throw refusal(HOSTS_FORM);
  if (!NAME.test(name)) throw refusal('use lower-case letters, digits, dots and dashes for the name');
  const bare = given.toLowerCase().replace(/^\[(.*)\]$/, '$1');
  if (isIP(bare) === 0 && /:\d+$/.test(bare)) throw refusal('leave the port out, and set it with --client-port or --agent-port');
  if (isIP(bare) === 0 ? !DNS_NAME.test(bare) : bare.includes('%'))
    throw refusal('write an IP address or a DNS name after the =');
  const address = isIP(bare) === 6 ? new URL(`http://[${bare}]`).hostname.slice(1, -1) : bare;
  if (address === '0.0.0.0' || address === '::') throw refusal('name the address at which the other machines reach this one');
  return { name, address };
}

export function parseFleetName(text: string): string {
  if (NAME.test(text)) return text;
  throw invalidError(`--name is ${JSON.stringify(text)}`, 'use lower-case letters, digits, dots and dashes');
}

/** Such a path needs no quoting in a unit, a shell or an environment file. */
export const plainPath =
  (flag: string): ((text: string) => string) =>
  (text) => {
    if (/^(\/[\w.+@-]+)+\/?$/.test(text)) return text.replace(/\/$/, '');
    throw invalidError(`${flag} is ${JSON.stringify(text)}`, 'use an absolute path of letters, digits and . _ + @ -');
  };
