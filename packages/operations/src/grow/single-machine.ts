// The deployment of a single machine, as `reknit grow` reaches it over ssh, and the takeover on the machine itself.
// Its commands run as the user who has started it.
import { posix } from 'node:path';
import { parseJson, shellWord } from '@reknit/base';
import { subjectsOf } from '@reknit/config';
import { decodeYaml } from '@reknit/host/components';
import type { ProcessComponent } from '@reknit/kinds';
import type { KeptFiles } from '@reknit/model';
import { grownMarkIn, type Launch } from '../cluster/deployment/growth-record.js';
import { OF_THE_AGENT } from '../cluster/orders/exec.js';
import { invalidError } from '../common/operation-error.js';
import { UNIT } from '../install/fleet-folder.js';
import { HostError } from '../install/host-error.js';
import { HOMES } from '../install/host-paths.js';
import { type Ended, failureOf } from '../install/ssh.js';
import { backupFoldersIn, type ReadOrigin, readOrigin } from './declaration.js';
import type { Shell } from './local-shell.js';

/** Under this name no unit and no habit starts the file again beside the fleet. */
const retired = (path: string): string => `${path}.before-growing`;

const NODE = `${HOMES.current}/node/bin/node`;

/** The agent keeps the `RoleMemory` of a database's instance in this file. */
export const roleFileIn = (dataDir: string, component: string, peer: string): string =>
  posix.join(dataDir, 'components', `${component}.${peer}.role.json`);

interface Host {
  readonly name: string;
  readonly shell: Shell;
}

const START = `const { words: [program, ...words], env } = JSON.parse(fs.readFileSync(0, "utf8"));
process.exitCode = child_process.spawnSync(program, words, { env, stdio: ["ignore", 1, 2] }).status ?? 1;`;

/** The takeover runs in the operator's session or in the fleet's unit, and what it starts must outlive both. systemd-run would expand the variables in an argument. */
const inOwnScope = (script: string): string => `scope='systemd-run --scope --quiet --collect --property=Delegate=yes'
$scope true </dev/null 2>/dev/null || scope=
SCRIPT=${shellWord(script)} exec $scope sh -ec 'eval "$(printenv SCRIPT)"'`;

/** Adds `givenBack` to what an agent remembers of a database's role. An agent takes an unreadable file for an empty memory too. */
const NOTE_GIVEN_BACK = `const [file, givenBack] = process.argv.slice(1);
let memory = { epoch: 0, version: 0 };
try { memory = { ...memory, ...JSON.parse(fs.readFileSync(file, "utf8")) }; } catch {}
fs.mkdirSync(path.dirname(file), { recursive: true, mode: 0o700 });
fs.writeFileSync(file + ".next", JSON.stringify({ ...memory, givenBack }), { mode: 0o600, flush: true });
fs.renameSync(file + ".next", file);`;

export class SingleMachine {
  readonly origin: ReadOrigin;
  readonly dataDir: string;
  /** Its file is renamed. */
  readonly isRetired: boolean;
  readonly #host: Host;

  private constructor(host: Host, { origin, dataDir, isRetired }: Pick<SingleMachine, 'origin' | 'dataDir' | 'isRetired'>) {
    this.#host = host;
    this.origin = origin;
    this.dataDir = dataDir;
    this.isRetired = isRetired;
  }

  /** @throws OperationError */
  static async open(host: Host, path: string, data: string | undefined): Promise<SingleMachine> {
    const [own, old] = [path, retired(path)].map(shellWord);
    const script = `if [ -f ${old} ]; then echo retired; base64 -w 0 ${old}; [ ! -e ${own} ] || printf '\\nboth'; elif [ -f ${own} ]; then echo present; base64 -w 0 ${own}; fi`;
    const [state, encoded = '', both] = (await host.shell.run(`read ${path}`, script)).split('\n');
    if (!state) throw invalidError(`there is no file ${path} on ${host.name}`, 'name the reknit.yaml that runs there');
    if (both !== undefined)
      throw invalidError(
        `${host.name} has both ${path} and ${retired(path)}`,
        'move the first away, unless the machine runs on its own; then move the second away',
      );
    const read = readOrigin({ host: host.name, path, text: decodeYaml(Buffer.from(encoded, 'base64')), user: '' });
    const dataDir = posix.resolve(posix.dirname(path), data ?? read.file.data ?? '.reknit');
    const owner = await host.shell.attempt(`stat -c '%U %u' ${shellWord(`${dataDir}/agent`)}`);
    if (owner.code !== 0)
      throw invalidError(`nothing was started in ${dataDir} on ${host.name}`, 'name the data directory of that file with --data');
    const [name, uid] = owner.output.split(' ');
    const origin = { ...read, user: name === 'UNKNOWN' ? uid! : name! };
    return new SingleMachine(host, { origin, dataDir, isRetired: state === 'retired' });
  }

  /** Returns the components of which every instance has served without keeping files. Without an answer there are none. */
  async componentsWithoutFiles(): Promise<readonly string[]> {
    const { output } = await this.#host.shell.attempt(this.#command('status', '--json'));
    const instances: readonly { readonly name: string; readonly files?: KeptFiles }[] = Object(parseJson(output)).instances ?? [];
    const hasNone = (subject: string): boolean => instances.some(({ name, files }) => name === subject && files?.kind === 'none');
    return this.origin.file.components.filter((each) => subjectsOf(each).every(hasNone)).map(({ name }) => name);
  }

  /** After a rollback or a failed deploy the file still names the bad version. */
  async whyNotAsDeclared(): Promise<string | undefined> {
    const { path } = this.origin;
    const ended = await this.#host.shell.attempt(this.#command('apply', '-f', path, '--dry-run', '--json'));
    if (ended.code !== 0) return `what runs cannot be compared with ${path}: ${failureOf(ended)}`;
    const changes: readonly { readonly component?: string; readonly kind: string }[] = JSON.parse(ended.output).changes;
    const difference = changes.map(({ component = 'pages', kind }) => `${component} would be ${kind}`).join(', ');
    return difference
      ? `it does not run what ${path} declares (${difference}); correct the file, or run  reknit apply  there`
      : undefined;
  }

  /** Stops the deployment. The file goes first, so that no unit starts it again. It can be repeated. @throws OperationError */
  async retire(command: string, launch: Launch | undefined): Promise<void> {
    const [own, old] = [this.origin.path, retired(this.origin.path)].map(shellWord);
    await this.#host.shell.run(`rename ${this.origin.path}`, `[ -e ${old} ] || mv -T ${own} ${old}\n${this.#syncFolder}`);
    await this.mark(command);
    // After a reboot the unit may have read the file already, and have no agent yet that `down` would find.
    if (launch?.unit !== undefined) await this.#host.shell.attempt(this.#systemctl(launch.unit, 'stop'));
    await this.#host.shell.run(`stop ${this.origin.path}`, this.#command('down'));
  }

  /** @param command what finishes the growth, or nothing once it is finished @throws OperationError */
  async mark(command: string): Promise<void> {
    const mark = grownMarkIn(this.dataDir);
    await this.#host.shell.run(`write ${mark}`, this.#asOwner(['sh', '-c', 'printf %s "$1" > "$0" && sync "$0"', mark, command]));
  }

  /** Lets its next start adopt these data of the database, whatever its own record says. It must be stopped. @throws OperationError */
  async accept({ name, replication }: ProcessComponent, dataset: string): Promise<void> {
    const file = roleFileIn(this.dataDir, name, replication!.peers[0]!.name);
    await this.#host.shell.run(`write ${file}`, this.#asOwner([NODE, '-e', NOTE_GIVEN_BACK, file, dataset]));
  }

  /** Returns undefined if its owner cannot read this file. */
  async read(file: string): Promise<string | undefined> {
    const { code, output } = await this.#host.shell.attempt(this.#asOwner(['cat', file]));
    return code === 0 ? output : undefined;
  }

  /** Replaces a file of its agent, which must be stopped. @throws OperationError */
  async write(file: string, text: string): Promise<void> {
    const script = 'mkdir -p "$(dirname "$0")" && cat > "$0.next" && sync "$0.next" && mv -T "$0.next" "$0"';
    const ended = await this.#host.shell.attempt(this.#asOwner(['sh', '-c', script, file], '077'), { input: text });
    if (ended.code !== 0)
      throw new HostError(
        this.#host.name,
        `cannot write ${file}: ${failureOf(ended)}`,
        'run  reknit grow  again when that is resolved',
      );
  }

  /** Gives the file its name back. @throws OperationError */
  async reinstate(): Promise<void> {
    const [own, old] = [this.origin.path, retired(this.origin.path)].map(shellWord);
    await this.#host.shell.run(
      `rename ${retired(this.origin.path)}`,
      `${this.#asOwner(['rm', '-f', grownMarkIn(this.dataDir)])}\n[ -e ${own} ] || mv -T ${old} ${own}\n${this.#syncFolder}`,
    );
  }

  /** The fleet's agents write the backups of a Redis as root. The folder may be shared, so its owner is left to the operator. */
  async adviceOnBackups(): Promise<readonly string[]> {
    const { host, user, file } = this.origin;
    const advice: string[] = [];
    for (const { name, to } of backupFoldersIn(file)) {
      const { output } = await this.#host.shell.attempt(this.#asOwner(['find', '-H', to, '!', '-readable', '-print', '-quit']));
      if (output.startsWith(to))
        advice.push(`${user} cannot read all backups of ${name}; as root on ${host} run  chown -R ${user} ${shellWord(to)}`);
    }
    return advice;
  }

  get howToStart(): string {
    const { host, user } = this.origin;
    return `start its unit, or as ${user} on ${host} run  reknit ${this.#up.map(shellWord).join(' ')}`;
  }

  /** Returns undefined if no agent runs. @throws OperationError */
  async readLaunch(): Promise<Launch | undefined> {
    const script = String.raw`pid=$(sed -n 's/.*"process":{[^}]*"pid":\([0-9]*\).*/\1/p' ${shellWord(`${this.dataDir}/agent/agent.json`)} || true)
[ -n "$pid" ] && [ "$(stat -c %u "/proc/$pid")" = "$(stat -c %u ${shellWord(`${this.dataDir}/agent`)})" ] || exit 0
for file in cmdline environ status cgroup; do base64 -w 0 "/proc/$pid/$file"; echo; done`;
    const lines = (await this.#host.shell.attempt(script)).output.split('\n');
    const [cmdline = '', environ = '', status = '', cgroup = ''] = lines.map((line) => Buffer.from(line, 'base64').toString());
    const words = cmdline.split('\0').slice(0, -1);
    const umask = /^Umask:\s+(\d+)$/m.exec(status)?.[1];
    if (words.slice(-3, -1).join(' ') !== 'agent --config' || umask === undefined) return undefined;
    const variables = environ.split('\0').map((pair) => pair.split(/=(.*)/s));
    const env = Object.fromEntries(variables.filter(([name]) => name && !OF_THE_AGENT.test(name)));
    return { words: words.slice(0, -3), env, umask, unit: await this.#unitOf(cgroup) };
  }

  /** An agent that was started by hand may be in the cgroup of another service, such as sshd or cron. */
  async #unitOf(cgroup: string): Promise<Launch['unit']> {
    const [, name] = /^(?:0:|\d+:name=systemd):.*\/([^/\n]+\.service)(?:\/|$)/m.exec(cgroup) ?? [];
    const isOfUser = cgroup.includes('/user@');
    if (name === undefined || (name === UNIT && !isOfUser)) return undefined;
    const mainPid = `${this.#systemctl({ name, isOfUser }, 'show', '--property=MainPID')} | cut -d = -f 2`;
    const { code } = await this.#host.shell.attempt(`pid=$( ${mainPid})\ngrep -qzx up "/proc/$pid/cmdline"`);
    return code === 0 ? { name, isOfUser } : undefined;
  }

  /** Starts the deployment again, through its unit if it has one. Its variables may be secret, so they travel on standard input. */
  async start({ words, env, umask, unit }: Launch): Promise<Ended> {
    const ofUnit = unit && (await this.#host.shell.attempt(this.#systemctl(unit, 'start')));
    if (ofUnit?.code === 0) return ofUnit;
    const input = JSON.stringify({ words: [...words, ...this.#up], env });
    return await this.#host.shell.attempt(inOwnScope(this.#asOwner([NODE, '-e', START], umask)), { input });
  }

  #systemctl({ name, isOfUser }: NonNullable<Launch['unit']>, ...words: readonly string[]): string {
    const ofUser = ['sh', '-c', 'XDG_RUNTIME_DIR=/run/user/$(id -u) exec systemctl --user "$@"', 'sh'];
    return isOfUser ? this.#asOwner([...ofUser, ...words, name]) : ['systemctl', ...words, name].map(shellWord).join(' ');
  }

  /** The record must not be ahead of a name after a power cut. */
  get #syncFolder(): string {
    return `sync ${shellWord(posix.dirname(this.origin.path))}`;
  }

  get #up(): readonly string[] {
    return ['up', '-d', '-f', this.origin.path, '--data', this.dataDir];
  }

  #command(...words: readonly string[]): string {
    return this.#asOwner([`${HOMES.current}/bin/reknit`, ...words, '--data', this.dataDir]);
  }

  #asOwner(words: readonly string[], umask = '022'): string {
    const agent = shellWord(`${this.dataDir}/agent`);
    return `(cd ${shellWord(posix.dirname(this.origin.path))} && umask ${umask} && uid=$(stat -c %u ${agent}) && gid=$(stat -c %g ${agent}) &&
groups=$( (id -G "$uid" 2>/dev/null || echo "$gid") | tr ' ' ,) && HOME=$(getent passwd "$uid" | cut -d : -f 6) \\
setpriv --reuid "$uid" --regid "$gid" --groups "$groups" env -u REKNIT_DATA -u REKNIT_FLEET_FOLDER ${words.map(shellWord).join(' ')})`;
  }
}
