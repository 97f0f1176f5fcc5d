// What `reknit install` and `apply --fleet` do on one host. A file or a program appears whole or not at all, so each step can be
// interrupted and repeated. The cluster is asked through the host's own `reknit`, so the operator's machine needs no port but ssh's.
import { randomBytes } from 'node:crypto';
import { createReadStream } from 'node:fs';
import { attempt, parseJson, shellWord, utf8Encode } from '@reknit/base';
import { type HealthCondition, restsOnClients } from '@reknit/health';
import type { PagesTest } from '@reknit/host/agent';
import { primariesOn, whyAgentStopLoses } from '../cluster/databases/agent-stop-loss.js';
import { warnings } from '../common/progress.js';
import { accessScript, IS_PRIVATE, readersOf } from './file-access.js';
import { type FleetFolder, type FleetMachine, type MachineFile, UNIT, withMountsOf, YAML } from './fleet-folder.js';
import { HostError } from './host-error.js';
import { HOMES, type Home, LOCKS, variablesOf } from './host-paths.js';
import { digestOf, type InspectedMachine, inspect, isEdited } from './inspect.js';
import { type Ended, failureOf, type RemoteShell, type RunOptions, UNTIL_RELEASED } from './ssh.js';

/** `upgrade` keeps the replaced program for `back`, and `replace` deletes it. */
export type Swap = 'upgrade' | 'replace' | 'back';

const { current, next, older } = HOMES;
const moveAside = (to: string): string => `if [ -e ${current} ]; then rm -rf ${to}; mv ${current} ${to}; fi`;
const SWAPS: Readonly<Record<Swap, string>> = {
  upgrade: `${moveAside(older)}; mv ${next} ${current}`,
  replace: `${moveAside(`${current}.replaced`)}; mv ${next} ${current}; rm -rf ${current}.replaced`,
  back: `${moveAside(next)}; mv ${older} ${current}`,
};
const LINK = `[ "$program" -ef ${current}/bin/reknit ] || { (umask 022; mkdir -p "$(dirname "$program")"); ln -sfn ${current}/bin/reknit "$program"; }`;
const START = 'systemctl start reknit || { journalctl -u reknit -t reknit -n 5 -o cat >&2; exit 1; }';
/** systemd is restarting the unit by itself at that moment, which may replace the first job. */
const START_AGAIN = `systemctl start reknit || ${START}`;

/** `commit STAGED PATH`. While the file is replaced, the record has both its digests. */
const COMMIT = String.raw`commit() {
  line="$(sha256sum < "$etc/$1" | cut -c 1-64) $2"
  printf '%s\n' "$line" >> "$record"
  mv "$etc/$1" "$etc/$2"
  { while read -r sum path; do [ "$path" = "$2" ] || printf '%s %s\n' "$sum" "$path"; done; printf '%s\n' "$line"; } < "$record" > "$record.$$"
  mv "$record.$$" "$record"
}`;

/**
 * `systemctl stop` would stop the programs. Instead the agent gets SIGTERM, which leaves them to its successor, and the unit's main
 * process is killed, for which the unit stops nothing. That process is frozen first, or it would start the old agent again.
 */
const STOP_AGENT = String.raw`mainPid() { systemctl show --property=MainPID reknit | cut -d = -f 2; }
agentRuns() { grep -qszxF "$data/agent/config.json" "/proc/$agent/cmdline"; }
mainRuns() { [ "$(mainPid)" = "$main" ]; }
waitWhile() { tries=0; while $1; do [ $((tries += 1)) -lt 400 ] || return 1; sleep 0.1; done; }
killMain() { [ "$main" = 0 ] || { kill -KILL "$main"; waitWhile mainRuns; }; }
main=$(mainPid)
agent=$(sed -n 's/.*"process":{[^}]*"pid":\([0-9]*\).*/\1/p' "$data/agent/agent.json" || true)
trap killMain EXIT
[ "$main" = 0 ] || kill -STOP "$main"
if agentRuns; then kill -TERM "$agent"; waitWhile agentRuns || kill -KILL "$agent"; fi`;

/**
 * What the watch finds wrong with a machine does not hold an installation back. Neither does a `revision`: an upgrade makes the
 * fall-back of an older agent visible, while the program serves as before and somebody is paged.
 */
const OWN_KINDS: readonly HealthCondition['kind'][] = [
  'host',
  'member',
  'store',
  'keyspace',
  'backup',
  'certificates',
  'proxy',
  'agent',
];

export interface Replacement {
  readonly swap?: Swap | undefined;
  readonly yaml?: string | undefined;
}

export interface CommandOptions extends RunOptions {
  readonly home?: Home;
  /** A script that must succeed first. */
  readonly before?: string | undefined;
}

export class RemoteHost {
  readonly shell: RemoteShell;
  readonly machine: InspectedMachine;
  readonly name: string;
  readonly #folder: FleetFolder;

  private constructor(shell: RemoteShell, folder: FleetFolder, machine: InspectedMachine) {
    this.shell = shell;
    this.machine = machine;
    this.name = machine.name;
    this.#folder = folder;
  }

  static async open(shell: RemoteShell, folder: FleetFolder, machine: FleetMachine): Promise<RemoteHost> {
    return new RemoteHost(shell, folder, { ...machine, facts: await inspect(shell, folder, machine) });
  }

  lock(): Promise<AsyncDisposable> {
    const refuse = '{ echo "another  reknit install  is running" >&2; exit 1; }';
    return this.shell.hold('lock the host', `exec 9> ${LOCKS.run}; flock -w 2 9 || ${refuse}; echo locked; ${UNTIL_RELEASED}`);
  }

  /** Runs the installed command, or that of another home. */
  reknit(words: readonly string[], { home, before = '', ...options }: CommandOptions = {}): Promise<Ended> {
    const command = `${home === undefined ? '"$program"' : `${HOMES[home]}/bin/reknit`} ${words.map(shellWord).join(' ')}`;
    return this.shell.attempt(`${variablesOf(this.#folder)}\n${before}\nexec ${command}`, options);
  }

  /** Returns undefined if the host and the store are healthy. */
  async whyUnhealthy(): Promise<string | undefined> {
    const ended = await this.reknit(['status', '--local', '--json']);
    if (ended.code === 0) return undefined;
    const { conditions = [], watch }: { conditions?: HealthCondition[]; watch?: { found: string[] } } = Object(
      parseJson(ended.output),
    );
    const problems = conditions.filter(({ state }) => state !== 'ok');
    const own = problems.filter((each) =>
      each.kind === 'component'
        ? !watch?.found.includes(each.name) && !restsOnClients(each, problems)
        : OWN_KINDS.includes(each.kind),
    );
    if (problems.length > 0 && own.length === 0) return undefined;
    const bad = own.map(({ id, state, reason }) => `${id} is ${state}: ${reason}`);
    return bad.join('; ') || failureOf({ ...ended, output: 'its agent does not answer' });
  }

  /**
   * @param confirm the databases that may give up what does not replicate
   * @param inspector the program that looks anew; without one, the last reports of the agents count
   */
  async whyRestartLoses(confirm: readonly string[] = [], inspector?: Home): Promise<string | undefined> {
    const { output } = await this.reknit(['status', '--json']);
    const conditions: readonly HealthCondition[] = attempt(() => JSON.parse(output).conditions) ?? [];
    const reported = whyAgentStopLoses(this.name, conditions, confirm);
    const hasUnconfirmed = primariesOn(this.name, conditions).some(({ name }) => !confirm.includes(name));
    if (reported !== undefined || inspector === undefined || !hasUnconfirmed) return reported;
    const ended = await this.reknit(['upgrade', '--check', ...confirmFlag(confirm)], { home: inspector });
    return ended.code === 0 ? undefined : failureOf(ended);
  }

  /** Returns undefined if the host runs what this file of its configuration directory declares. */
  async differenceFrom(file: string): Promise<string | undefined> {
    const ended = await this.reknit(['apply', '-f', `${this.#folder.configDir}/${file}`, '--dry-run', '--json']);
    if (ended.code !== 0) return failureOf(ended);
    const changes: readonly { readonly component?: string; readonly kind: string }[] = JSON.parse(ended.output).changes;
    return (
      changes.map(({ component = 'pages, backup or watch', kind }) => `${component} would be ${kind}`).join(', ') || undefined
    );
  }

  /** Sends a test page from this host. Returns a text for each channel that has not accepted it. */
  async testPages(): Promise<readonly string[]> {
    const ended = await this.reknit(['pages', 'test', '--json']);
    const { channels }: Partial<PagesTest> = Object(parseJson(ended.output));
    return channels?.flatMap(({ name, accepted, reason }) => (accepted ? [] : `${name}: ${reason}`)) ?? [failureOf(ended)];
  }

  /** Unpacks a tarball beside the installation, and tries its Node.js and its native libraries. */
  async upload(tarball: string): Promise<void> {
    const script = `scratch=${next}.partial; trap 'rm -rf $scratch' EXIT
rm -rf $scratch ${next}; (umask 022; mkdir -p /opt); mkdir $scratch
tar -xzof - -C $scratch; chmod -R go-w,a+rX $scratch/reknit
$scratch/reknit/bin/reknit --version
(cd $scratch/reknit; node/bin/node -e 'require("lmdb")')
sync -f $scratch; mv $scratch/reknit ${next}`;
    await this.shell.run('unpack and run Reknit', script, { input: createReadStream(tarball) }).catch((error: unknown) => {
      if (!(error instanceof HostError && error.message.includes('libatomic.so'))) throw error;
      const cure = 'install the package libatomic1 there (libatomic on Fedora and RHEL), and run this again';
      throw new HostError(error.host, 'it lacks libatomic, which Node.js needs', cure);
    });
  }

  async discardUpload(): Promise<void> {
    await this.#run('remove the upload', `rm -rf ${next}`);
  }

  async write(file: MachineFile): Promise<void> {
    const staged = `${file.path}.partial`;
    const commit = `${COMMIT}\ncommit ${shellWord(staged)} ${shellWord(file.path)}`;
    await this.#run(`write ${file.path}`, `${receive({ ...file, path: staged })}\n${keepReaders(file)}\n${commit}`, file.content);
  }

  /** Orders the installed unit after the mounts of a deployed file. Other changes to the folder's unit are left to `reknit install`. */
  async orderAfterMounts(yaml: string): Promise<void> {
    const { files, facts } = this.machine;
    const [shipped, digest] = [files.find(({ path }) => path === UNIT), facts.digests.get(UNIT)];
    if (shipped === undefined || digest === undefined || digest === digestOf(shipped.content)) return;
    const content = utf8Encode(`${(await this.#run(`read ${UNIT}`, `cat "$etc/${UNIT}"`)).trimEnd()}\n`);
    const ordered = withMountsOf(yaml, { ...shipped, content }, this.#folder.configDir);
    if (digestOf(ordered.content) === digestOf(content)) return;
    if (isEdited(this.machine, UNIT))
      return warnings.publish(
        `warning: ${this.name}: ${UNIT} was edited on the host, so it is not ordered after the mounts of the data; run  reknit install`,
      );
    await this.write(ordered);
    await this.#run('reload the unit', 'systemctl daemon-reload');
  }

  /** Lets the components of the host's file and of the folder's read what they name. A deploy keeps the rest, for its way back. */
  async grantAccess(others: 'keep' | 'revoke'): Promise<void> {
    const { machines, configDir, text } = this.#folder;
    const machine = machines.find(({ name }) => name === this.name) ?? this.machine;
    const readers = readersOf(machine, configDir, [...new Set([this.machine.facts.yaml ?? text, text])]);
    if (readers === undefined) return;
    const unneeded = others === 'keep' ? [] : machine.files.map(({ path }) => path).filter((path) => !readers.has(path));
    const script = accessScript(readers, unneeded);
    // It grows with the number of files, so it would not fit into a command line.
    if (script !== '') await this.#run('set the permissions of its files', 'eval "$(cat)"', utf8Encode(script));
  }

  /** @returns the path of the copy */
  keepCopy(path: string): Promise<string> {
    const script = `file="$etc"/${shellWord(path)}; copy="$file.edited-$(date +%Y%m%dT%H%M%S)"; cp -p "$file" "$copy"; echo "$copy"`;
    return this.#run(`keep a copy of ${path}`, script);
  }

  /** Writes a candidate for reknit.yaml beside it, where its relative paths mean the same. Those of interrupted runs go after a day. */
  async stage(path: string, yaml: string): Promise<void> {
    const content = utf8Encode(yaml);
    const prune = `find "$etc" -maxdepth 1 -name '.staged-*.yaml' -mtime +0 -delete || true`;
    await this.#run(`write ${YAML}`, `${receive({ path, content })}\n${prune}`, content);
  }

  /** @param as `edited` if it contains an edit that was made on the host, which must stay recognisable */
  async commit(staged: string, as: 'installed' | 'edited'): Promise<void> {
    await this.#run(`write ${YAML}`, as === 'edited' ? `mv "$etc/${staged}" "$etc/${YAML}"` : commitYaml(staged));
  }

  async discard(staged: string): Promise<void> {
    await this.#run(`remove ${staged}`, `rm -f "$etc/${staged}"`);
  }

  /** Changes the program and the settings of a host on which nothing runs. */
  async replace(replacement: Replacement): Promise<void> {
    await this.#runToItsEnd('install Reknit', await this.#prepare(replacement));
  }

  /** Changes them under running programs. The member goes on as it was started, until it is restarted. */
  async replaceAgent(replacement: Replacement): Promise<void> {
    const change = await this.#prepare(replacement);
    await this.#runToItsEnd(
      'replace the agent',
      `touch "$pending"\n${STOP_AGENT}\n${change}\ntrap - EXIT; killMain\n${START_AGAIN}`,
    );
  }

  async clearPending(): Promise<void> {
    await this.#run('finish the restart', 'rm -f "$pending"');
  }

  async enable(): Promise<void> {
    const enable = 'systemctl is-enabled --quiet reknit || systemctl enable "$etc/reknit.service"';
    await this.#run('enable the unit', `[ -e "$program" ] || ${LINK}\n${enable}; systemctl daemon-reload`);
  }

  async disable(): Promise<void> {
    await this.#run('disable the unit', '! systemctl is-enabled --quiet reknit || systemctl disable --now reknit');
  }

  async start(): Promise<void> {
    await this.#run('start the unit', START);
  }

  /** Lets the coming program check the coming file, while the old ones still run. @returns the script that puts both in place */
  async #prepare({ swap, yaml }: Replacement): Promise<string> {
    const file = yaml === undefined ? YAML : stagedName();
    if (yaml !== undefined) await this.stage(file, yaml);
    const command = swap === undefined ? '"$program"' : `${swap === 'back' ? older : next}/bin/reknit`;
    await this.#run(`use ${YAML}`, `${command} config check "$etc/${file}" --host ${this.name}`);
    return [...(swap === undefined ? [] : [SWAPS[swap], LINK]), ...(yaml === undefined ? [] : [commitYaml(file)])].join('\n');
  }

  /** The output is held back, because writing to a lost connection would end the script. */
  #runToItsEnd(purpose: string, script: string): Promise<string> {
    const whole = shellWord(`${variablesOf(this.#folder)}\n${script}`);
    const locked = `said=$(flock -o ${LOCKS.restart} sh -ec ${whole} 2>&1) || { echo "$said" >&2; exit 1; }`;
    return this.shell.run(purpose, `trap '' HUP; ${locked}`);
  }

  #run(purpose: string, script: string, input?: Uint8Array): Promise<string> {
    return this.shell.run(purpose, `${variablesOf(this.#folder)}\n${script}`, { input });
  }
}

export const confirmFlag = (names: readonly string[] = []): readonly string[] =>
  names.length === 0 ? [] : [`--confirm=${names.join(',')}`];

export const stagedName = (): string => `.staged-${randomBytes(4).toString('hex')}.yaml`;

const commitYaml = (staged: string): string => `${COMMIT}\ncommit ${staged} ${YAML}`;

/** Follows `receive`. A renewed file stays readable for its group without a gap, and a new one is private from the start. */
const keepReaders = ({ path, mode }: MachineFile): string => `old="$etc"/${shellWord(path)}
if ${path.endsWith('.service') ? 'false' : IS_PRIVATE}; then chmod ${(mode & 0o700).toString(8)} "$file"; else chmod ${mode.toString(8)} "$file"; fi
if [ -n "$(find "$old" ! -gid 0 -perm -g=r 2>/dev/null)" ]; then chgrp "$(stat -c %g "$old")" "$file"; chmod g=rX "$file"; fi`;

/** A lost connection looks like the end of the input, so the size is checked. */
const receive = ({ path, content }: Omit<MachineFile, 'mode'>): string => `file="$etc"/${shellWord(path)}
mkdir -p "$(dirname "$file")"; rm -f "$file"; cat > "$file"
[ "$(wc -c < "$file")" -eq ${content.length} ]; sync "$file"`;
