// `reknit ports` lists the TCP ports on which the machines of a reknit.yaml listen, for a firewall.
import { hostAddressesOf, readSettingsFile } from '@reknit/operations/cluster';
import { type PortUse, portUsesIn } from '@reknit/operations/ports';
import { EXIT } from '../exit-codes.js';
import { jsonDocument } from '../output/json.js';
import { renderTable } from '../output/table.js';
import { createTerminal } from '../output/terminal.js';

const WORDS: Readonly<Record<PortUse['purpose'], readonly [what: string, from: string]>> = {
  clients: ["clients, and the member's metrics", 'clients, Prometheus, the other machines'],
  peers: ['replication', 'the other machines'],
  agents: ['agents', 'the other machines'],
  tunnel: ['encrypted replication of the databases', 'the other machines'],
  metrics: ["the agent's metrics", 'Prometheus'],
  component: ['a component', 'its clients'],
};

export async function ports({ file, json = false }: { readonly file: string; readonly json?: boolean }): Promise<number> {
  const read = await readSettingsFile(file, 'correct it first');
  const uses = portUsesIn(read);
  const addresses = read.fleet === undefined ? [] : hostAddressesOf(read.fleet);
  if (json) {
    jsonDocument<'ports'>({ format: 1, ports: uses, hosts: addresses });
    return EXIT.ok;
  }
  const { line } = createTerminal();
  const rows = uses.map(({ port, purpose, component, keyspace, hosts, fromHosts }) => [
    `${port}/tcp`,
    keyspace === undefined ? (component ?? WORDS[purpose][0]) : `the keyspace ${keyspace}`,
    hosts.join(', ') || 'this machine',
    hosts.length === 0 && purpose !== 'component'
      ? 'the loopback only'
      : `${WORDS[keyspace === undefined ? purpose : 'component'][1]}${fromHosts && purpose === 'component' ? ', the other machines' : ''}`,
  ]);
  for (const row of renderTable(['PORT', 'FOR', 'ON', 'FROM'], rows, '  ')) line(row);
  if (addresses.length > 0) line(`\n  The machines: ${addresses.map(({ host, address }) => `${host} ${address}`).join(', ')}`);
  return EXIT.ok;
}
