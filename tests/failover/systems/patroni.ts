// The Patroni in PATH on one member of etcd, in its synchronous mode.
import { readdirSync, writeFileSync } from 'node:fs';
import { join } from 'node:path';
import type { Undo } from '@reknit/drill/rig';
import { PASSWORD } from '../databases.js';
import { HOSTS, type Host, type Machine, type Machines } from '../machines.js';
import { bootEtcd, ETCD_PORT, type System } from './system.js';

const INSTALLATIONS = '/usr/lib/postgresql';
const API_PORT = 8008;
const DEFAULT_TTL = 30;
/** The three times are the lowest that its manual allows. */
const FASTEST = { ttl: 20, loop_wait: 1, retry_timeout: 3, primary_start_timeout: 0, failsafe_mode: true };

export class Patroni implements System {
  readonly isSynchronous = true;
  readonly leaseMs: number;
  readonly #machines: Machines;

  constructor(machines: Machines, settings: 'default' | 'fastest') {
    this.#machines = machines;
    this.leaseMs = 1000 * (settings === 'fastest' ? FASTEST.ttl : DEFAULT_TTL);
    // JSON is valid YAML.
    for (const host of HOSTS)
      writeFileSync(
        machines.path(`${host}.yml`),
        JSON.stringify(this.#configuration(host, settings === 'fastest' ? FASTEST : {})),
      );
  }

  boot(machine: Machine): void {
    const asPostgres = ['setpriv', '--reuid=postgres', '--regid=postgres', '--init-groups'];
    if (machine === 'store') bootEtcd(this.#machines);
    else if (this.#machines.pids(machine, /patroni \w\.yml/).length === 0)
      this.#machines.start(machine, [...asPostgres, 'patroni', `${machine}.yml`]);
  }

  async switchover(from: Host, to: Host): Promise<string | undefined> {
    const body = JSON.stringify({ leader: from, candidate: to });
    const response = await fetch(`http://${this.#apiOf(from)}/switchover`, { method: 'POST', body });
    const text = await response.text();
    return response.ok ? undefined : text;
  }

  stopStore(): Undo {
    return this.#machines.freeze('store');
  }

  async whyNotReady(primary: Host): Promise<string | undefined> {
    const { members } = await (await fetch(`http://${this.#apiOf(primary)}/cluster`)).json();
    const roles = (members as { role: string; state: string }[]).map(({ role, state }) => `${role} ${state}`);
    const isReady = /^leader running,replica (running|streaming),sync_standby (running|streaming)$/.test(roles.sort().join());
    return isReady ? undefined : `the members are: ${roles.join(', ')}`;
  }

  #apiOf(host: Host): string {
    return `${this.#machines.addressOf(host)}:${API_PORT}`;
  }

  #configuration(host: Host, settings: object): object {
    const [disk, database] = [this.#machines.diskOf(host), `${this.#machines.addressOf(host)}:5432`];
    const user = (username: string): object => ({ username, password: PASSWORD });
    return {
      scope: 'shop',
      name: host,
      restapi: { listen: this.#apiOf(host), connect_address: this.#apiOf(host) },
      etcd3: { hosts: `${this.#machines.addressOf('store')}:${ETCD_PORT}` },
      watchdog: { mode: 'off' },
      bootstrap: {
        initdb: ['data-checksums'],
        pg_hba: ['host all all all scram-sha-256', 'host replication all all scram-sha-256'],
        dcs: { ...settings, synchronous_mode: true, postgresql: { use_pg_rewind: true } },
      },
      postgresql: {
        listen: database,
        connect_address: database,
        bin_dir: `${INSTALLATIONS}/${Math.max(...readdirSync(INSTALLATIONS).map(Number))}/bin`,
        data_dir: join(disk, 'data'),
        pgpass: join(disk, 'pgpass'),
        basebackup: { checkpoint: 'fast' },
        remove_data_directory_on_rewind_failure: true,
        authentication: { superuser: user('postgres'), replication: user('replicator') },
        parameters: { unix_socket_directories: disk },
      },
    };
  }
}
