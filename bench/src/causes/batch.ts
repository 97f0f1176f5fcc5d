// Runs several faults at once under one real agent. The caller has given this process namespaces of its own.
import { execFile, spawn } from 'node:child_process';
import { once } from 'node:events';
import { mkdirSync, openSync, readFileSync, writeFileSync } from 'node:fs';
import { get } from 'node:http';
import { join } from 'node:path';
import { setTimeout as sleep } from 'node:timers/promises';
import { fileURLToPath } from 'node:url';
import { promisify } from 'node:util';
import { attempt } from '@reknit/base';
import { type CauseFacts, findRootCause } from '@reknit/diagnosis/causes';
import type { Incident, RootCause, SubjectNotice } from '@reknit/model';
import { newErrorsIn, omissionsIn, readLogs } from './base-check.js';
import type { Fault, Program } from './fault.js';

export interface Outcome {
  readonly name: string;
  /** The name of a cause, the kind of a notice, `unknown`, or `undetected`. */
  readonly answer: string;
  readonly cause?: RootCause | undefined;
  /** The causes that any examination has confirmed. */
  readonly confirmed: readonly string[];
  readonly facts?: CauseFacts | undefined;
  readonly omissions: readonly string[];
}

const ROOT = fileURLToPath(new URL('../../..', import.meta.url));
const HEALTHY_MS = 8000;
const WAIT_MS = 55_000;
const POLL_MS = 4000;
const USUAL_LINES = 1000;

export const FUNCTIONS = `
on() { curl -s -m 5 http://127.0.0.1:$PORT/on || true; }
pids() { ss -Hltnp "sport = :$1" | grep -o 'pid=[0-9]*' | cut -d= -f2; }
crash() { kill -9 $(pids \${1:-$PORT}); }
disk() { mkdir -p $1; mount -t tmpfs -o $2 tmpfs $1; }
sql() { PGPASSWORD=admin-secret psql -qh 127.0.0.1 -p $PEER -U postgres "$@"; }
certificate() {
  new="-newkey ec -pkeyopt ec_paramgen_curve:prime256v1 -nodes"
  [ -f ca.pem ] || openssl req -x509 $new -subj /CN=authority-$RANDOM -keyout ca.key -out ca.pem
  openssl req $new -subj /CN=$1 -addext subjectAltName=DNS:$1 -keyout server.key |
    openssl x509 -req -copy_extensions copy -CA ca.pem -CAkey ca.key -days $2 -out server.pem
}
`;

class FaultSite {
  readonly fault: Fault;
  readonly port: number;
  readonly directory: string;

  constructor(fault: Fault, index: number, parent: string) {
    this.port = 9000 + 100 * index;
    this.directory = join(parent, fault.name);
    const values = { PORT: this.port, PEER: this.port + 50, DIR: this.directory };
    this.fault = JSON.parse(
      JSON.stringify(fault).replace(/%(PORT|PEER|DIR)%/g, (_, name: keyof typeof values) => `${values[name]}`),
    );
  }

  async shell(script: string | undefined): Promise<void> {
    if (script === undefined) return;
    const file = join(this.directory, '..', `${this.fault.name}.out`);
    const log = openSync(file, 'a');
    const env = { ...process.env, PORT: `${this.port}`, PEER: `${this.port + 50}` };
    const [code] = await once(
      spawn('bash', ['-ec', FUNCTIONS + script], { cwd: this.directory, env, stdio: ['ignore', log, log] }),
      'exit',
    );
    if (code !== 0) throw new Error(`${this.fault.name}: ${script}\n${readFileSync(file, 'utf8')}`);
  }

  /** Returns its components. */
  async prepare(): Promise<Record<string, unknown>> {
    const { name, program, dependency, outside, prepare } = this.fault;
    mkdirSync(this.directory);
    for (const each of [program, dependency, outside].filter((one) => typeof one === 'object')) {
      for (const [file, text] of Object.entries(each.files ?? {})) writeFileSync(join(this.directory, file), text);
      await this.shell(each.build);
    }
    await this.shell(prepare);
    await this.shell(
      outside &&
        `PORT=$PEER ${[outside.command].flat().join(' ')} & for _ in {1..200}; do [ -n "$(pids $PEER)" ] && break; sleep 0.1; done`,
    );
    if (dependency === undefined) return { [name]: this.#declare(program, this.port) };
    const peer = typeof dependency === 'string' ? await this.#database(dependency) : this.#declare(dependency, this.port + 50);
    return { [`${name}-peer`]: peer, [name]: { recover: { dependsOn: [`${name}-peer`] }, ...this.#declare(program, this.port) } };
  }

  /** Returns the texts of the files that its program was deployed with. */
  readFiles(): readonly (string | undefined)[] {
    return Object.keys(this.fault.program.files ?? {}).map((file) =>
      attempt(() => readFileSync(join(this.directory, file), 'utf8')),
    );
  }

  #declare({ command, fields }: Program, ports: number): object {
    const detect = [{ http: `http://127.0.0.1:${ports}/health` }];
    return { driver: 'process', command, cwd: this.directory, ports, detect, verify: [{ soak: '1s' }], ...fields };
  }

  async #database(driver: string): Promise<object> {
    await this.shell(
      "mkdir -m 777 var; umask 77; printf '%s_PASSWORD=%s-secret\\n' POSTGRES admin REPLICATION replica REDIS admin > db.env",
    );
    const own =
      driver === 'postgres' ? { user: 'postgres', settings: { max_connections: 15, shared_buffers: '8MB' } } : { user: 'root' };
    return {
      driver,
      ports: this.port + 50,
      data: join(this.directory, 'var/db'),
      envFile: join(this.directory, 'db.env'),
      ...own,
    };
  }
}

export async function runBatch(faults: readonly Fault[], directory: string): Promise<readonly Outcome[]> {
  const recording = join(directory, 'facts.jsonl');
  const env = { PATH: process.env.PATH, HOME: directory, NODE_PATH: join(ROOT, 'node_modules'), REKNIT_RECORD_FACTS: recording };
  const reknit = (...args: string[]): Promise<{ readonly stdout: string; readonly stderr: string; readonly code?: number }> =>
    promisify(execFile)(process.execPath, [join(ROOT, 'packages/cli/dist/main.js'), ...args], {
      cwd: directory,
      env,
      maxBuffer: 2 ** 26,
      // A command that hangs fails its batch, instead of holding up the run for ever.
      timeout: 300_000,
    }).catch((error) => error);
  const sites = faults.map((fault, index) => new FaultSite(fault, index, directory));
  const components = {};
  for (const site of sites) Object.assign(components, await site.prepare());
  // Healthy neighbours keep the faults from looking like one failure of the host.
  Object.assign(components, { idle: { driver: 'process', command: 'sleep 3600', instances: 2 * sites.length } });
  const hasDatabase = faults.some(({ dependency }) => typeof dependency === 'string');
  writeFileSync(join(directory, 'reknit.yaml'), JSON.stringify({ ...(hasDatabase && { cluster: { nodes: 1 } }), components }));
  const up = await reknit('up', '-d', '-f', 'reknit.yaml');
  if (up.code !== undefined) throw new Error(`the programs are not healthy before their faults:\n${up.stdout}${up.stderr}`);
  await Promise.all(sites.map((site) => site.shell(site.fault.warm)));
  const ask = ({ port }: FaultSite): unknown =>
    get(`http://127.0.0.1:${port}/work`, { agent: false, signal: AbortSignal.timeout(3000) }, (answer) => answer.resume()).on(
      'error',
      () => undefined,
    );
  setInterval(() => sites.filter(({ fault }) => fault.program.fields?.detect === undefined).forEach(ask), 1000);
  await sleep(HEALTHY_MS);
  const before = sites.map((site) => ({ log: readLogs(directory, site.fault.name, USUAL_LINES), files: site.readFiles() }));
  const since = Date.now();
  writeFileSync(recording, '');
  await Promise.all(sites.map((site) => site.shell(site.fault.inject)));

  // An answer is final once two polls agree on it, whether it is right or not.
  const answers = new Map<
    string,
    Pick<Outcome, 'answer' | 'cause'> & { readonly isFinal: boolean; readonly incident: Incident }
  >();
  const open = (): readonly Fault[] => faults.filter(({ name }) => !answers.get(name)?.isFinal);
  for (const deadline = Date.now() + WAIT_MS; Date.now() < deadline && open().length > 0;) {
    await sleep(POLL_MS);
    const listed = JSON.parse((await reknit('incidents', '--last', '500', '--json')).stdout);
    const incidents = ((listed.incidents ?? listed) as Incident[]).filter(({ moments }) => (moments.detected ?? 0) >= since);
    for (const { name, inject } of open()) {
      const own = incidents.filter(({ subject }) => subject === `${name}-1`).sort((a, b) => a.moments.onset - b.moments.onset);
      const cause = own
        .flatMap(({ rootCause }) => rootCause ?? [])
        .find((each) => each.name !== 'signalled' || !/\bcrash\b/.test(inject));
      const isFinal = cause !== undefined && answers.get(name)?.answer === cause.name;
      const incident = own.find(({ rootCause }) => rootCause === cause) ?? own.at(-1);
      if (incident !== undefined) answers.set(name, { answer: cause?.name ?? 'unknown', cause, isFinal, incident });
    }
  }
  const status: { notices?: SubjectNotice[]; conditions?: { code?: string; components?: string[] }[] } = JSON.parse(
    (await reknit('status', '--json')).stdout,
  );
  const filling = (status.conditions ?? []).flatMap(({ code, components = [] }) => (code?.startsWith('disk.') ? components : []));
  const notices = [...filling.map((name) => ({ subject: `${name}-1`, kind: 'disk-filling' })), ...(status.notices ?? [])];
  const recorded = readFileSync(recording, 'utf8')
    .split('\n')
    .slice(0, -1)
    .map((line) => JSON.parse(line) as CauseFacts);
  return faults.map(({ name }, at) => {
    const isOwn = ({ subject }: { readonly subject: string }): boolean => subject === `${name}-1`;
    const { answer = notices.find(isOwn)?.kind ?? 'undetected', cause, incident } = answers.get(name) ?? {};
    const examined = recorded.filter(isOwn).map((facts) => ({ facts, found: findRootCause(facts) }));
    const confirmed = [...new Set(examined.flatMap(({ found }) => (found?.confidence === 'confirmed' ? [found.name] : [])))];
    const { facts } = examined.find(({ found }) => found?.name === cause?.name && found?.confidence === cause?.confidence) ?? {};
    const baseline = {
      errors: [newErrorsIn(readLogs(directory, name), before[at]!.log)],
      hasChange: sites[at]!.readFiles().some((text, file) => text !== undefined && text !== before[at]!.files[file]),
    };
    // A batch is over before most pages are sent, so this takes the rows that they would have from the incident.
    const omissions =
      incident === undefined ? [] : omissionsIn({ ...incident, rootCause: incident.tracedCause ?? cause }, Date.now(), baseline);
    return { name, answer, cause, confirmed, facts, omissions };
  });
}
