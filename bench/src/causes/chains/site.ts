// The files, ports and components of one scenario.
import { spawn } from 'node:child_process';
import { once } from 'node:events';
import { mkdirSync, openSync, readFileSync, writeFileSync } from 'node:fs';
import { join } from 'node:path';
import { fileURLToPath } from 'node:url';
import { FUNCTIONS } from '../batch.js';
import { HOSTS, type Scenario, type Service } from './scenario.js';

const ON_HOSTS = `${FUNCTIONS}
at() { nsenter --net=/run/netns/$1 "\${@:2}"; }
pids() { for host in a b c; do at $host ss -Hltnp "sport = :$1"; done | grep -o 'pid=[0-9]*' | cut -d= -f2 | sort -u; }
sql() { at a psql -q "postgres://postgres:admin-secret@$1/postgres" "\${@:2}"; }
clock() { echo $1 > $FLEET/clock; }
lose() { at $1 ip link set eth0 down; kill -9 $(ip netns pids $1); }
reknit() { (cd $FLEET; at a "$NODE" "$CLI" "$@" --data host-a); }
apply() { reknit apply -f reknit.yaml --fleet; }
redeclare() {
  "$NODE" -e 'const [, file, name, fields] = process.argv, all = JSON.parse(fs.readFileSync(file));
    Object.assign(all.components[name], JSON.parse(fields));
    fs.writeFileSync(file, JSON.stringify(all));' $FLEET/reknit.yaml $SCENARIO-$1 "$2"
}
release() { cp -r $1 $2; redeclare $1 '{"cwd": "'$PWD/$2'"}'; }
`;
const CLI = fileURLToPath(new URL('../../../../packages/cli/dist/main.js', import.meta.url));

export class Site {
  readonly scenario: Scenario;
  readonly #directory: string;
  readonly #firstPort: number;

  constructor(scenario: Scenario, index: number, parent: string) {
    this.scenario = scenario;
    this.#directory = join(parent, scenario.name);
    this.#firstPort = 9000 + 100 * index;
  }

  /** Replaces the placeholders that README.md lists. */
  fill(text: string): string {
    const { services } = this.scenario;
    return text
      .replaceAll('%DIR%', this.#directory)
      .replace(/%([a-z]+)(?:\.(host|port))?%/g, (whole, name: string, part?: 'host' | 'port') => {
        const first = services[name]?.on[0];
        if (first === undefined) return whole;
        const address = { host: HOSTS[first], port: `${this.#firstPort + 10 * Object.keys(services).indexOf(name)}` };
        return part === undefined ? `${address.host}:${address.port}` : address[part];
      });
  }

  async shell(script: string | undefined, cwd: string = this.#directory): Promise<void> {
    if (script === undefined) return;
    const file = `${this.#directory}.out`;
    const log = openSync(file, 'a');
    const env = { ...process.env, FLEET: join(this.#directory, '..'), SCENARIO: this.scenario.name, NODE: process.execPath, CLI };
    const [code] = await once(
      spawn('bash', ['-ec', ON_HOSTS + this.fill(script)], { cwd, env, stdio: ['ignore', log, log] }),
      'exit',
    );
    if (code !== 0) throw new Error(`${this.scenario.name}: ${script}\n${readFileSync(file, 'utf8')}`);
  }

  /** Returns its components. */
  async prepare(): Promise<Record<string, object>> {
    const components: Record<string, object> = {};
    for (const [name, service] of Object.entries(this.scenario.services)) {
      const filled = this.fill(JSON.stringify(service).replaceAll('%PORT%', `%${name}.port%`));
      components[`${this.scenario.name}-${name}`] = await this.#declare(name, JSON.parse(filled));
    }
    await this.shell(this.scenario.prepare);
    return components;
  }

  async #declare(
    name: string,
    { on: hosts, program, probe = '/health', dependsOn = [], isJob, fields }: Service,
  ): Promise<object> {
    const cwd = join(this.#directory, name);
    const common = { hosts, ports: Number(this.fill(`%${name}.port%`)) };
    mkdirSync(cwd, { recursive: true });
    if (typeof program === 'string') {
      await this.shell(
        "mkdir -m 777 var; umask 77; printf '%s_PASSWORD=%s-secret\\n' POSTGRES admin REPLICATION replica REDIS admin > db.env",
        cwd,
      );
      const own =
        program === 'postgres'
          ? { user: 'postgres', settings: { max_connections: 40, shared_buffers: '8MB' } }
          : { user: 'root' };
      return { driver: program, ...common, data: join(cwd, 'var/db'), envFile: join(cwd, 'db.env'), ...own, ...fields };
    }
    for (const [file, text] of Object.entries(program.files ?? {})) writeFileSync(join(cwd, file), text);
    await this.shell(program.build, cwd);
    const recover = { dependsOn: dependsOn.map((each) => `${this.scenario.name}-${each}`) };
    if (isJob) return { command: program.command, cwd, hosts, oneShot: true, recover, ...program.fields, ...fields };
    const address = `127.0.0.1:\${port}`;
    return {
      ...{ driver: 'process', command: program.command, cwd, instances: hosts.length, whenCutOff: 'run', ...common },
      detect: [probe === 'tcp' ? { tcp: address } : { http: `http://${address}${probe}` }],
      verify: [{ soak: '1s' }],
      recover,
      ...program.fields,
      ...fields,
    };
  }
}
