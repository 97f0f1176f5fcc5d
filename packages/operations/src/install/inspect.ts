// Finds out what a host is and has. It changes nothing, and needs only a shell and the usual tools there.
import { createHash } from 'node:crypto';
import { isIP } from 'node:net';
import { readJson, shellWord } from '@reknit/base';
import { decodeYaml } from '@reknit/host/components';
import { GROWTH_RECORD, type GrowthRecord, growthRecordIn } from '../cluster/deployment/growth-record.js';
import { ROOT_WATCH_DIRECTORY } from '../cluster/deployment/running-watch.js';
import { type FleetFolder, type FleetMachine, IDENTITY_FILES, YAML } from './fleet-folder.js';
import { HOMES, type Home, LOCKS, variablesOf } from './host-paths.js';
import type { RemoteShell } from './ssh.js';

export interface Build {
  /** The digest of its manifest and its modules. */
  readonly id: string;
  readonly version: string;
}

export interface HostFacts {
  readonly system: string;
  /** As Node.js names it, if Reknit runs on it. */
  readonly arch: string;
  readonly missingTools: readonly string[];
  /** How far its clock is ahead of this one. */
  readonly clockAheadMs: number;
  /** It is empty if the host cannot tell. */
  readonly addresses: readonly string[];
  readonly busyPorts: readonly number[];
  /** The ports that are listened on only at the loopback. */
  readonly loopbackPorts?: readonly number[];
  readonly builds: Readonly<Partial<Record<Home, Build>>>;
  /** What lies in the place of the command or of the unit, and is not this installation's. */
  readonly otherProgram: string | undefined;
  readonly otherUnit: string | undefined;
  readonly isActive: boolean;
  /** Whether `reknit watch` runs there by itself, or will after a boot. */
  readonly hasOwnWatch?: boolean;
  /** Whether an agent or a member runs in the data directory, with or without the unit. */
  readonly hasProcesses: boolean;
  readonly hasData: boolean;
  readonly hasMemberData: boolean;
  readonly isPending: boolean;
  /** Whether a revision of the fleet is newer than its reknit.yaml, and so outlives a start. */
  readonly isOutlived: boolean;
  /** The hosts that its agent knows to be removed, each as `NAME ADDRESS`. */
  readonly removedHosts?: readonly string[];
  /** Whether a `reknit install` is at work there. */
  readonly isLocked: boolean;
  /** How far this machine's own deployment has grown into the fleet. */
  readonly growth?: GrowthRecord | undefined;
  readonly digests: ReadonlyMap<string, string>;
  /** The files that are as they were installed. */
  readonly unedited: ReadonlySet<string>;
  readonly yaml: string | undefined;
}

export interface InspectedMachine extends FleetMachine {
  readonly facts: HostFacts;
}

const ARCHES: Readonly<Record<string, string>> = { x86_64: 'x64', aarch64: 'arm64' };

export const digestOf = (content: Uint8Array | string): string => createHash('sha256').update(content).digest('hex');

const scriptFor = ({ name, files }: FleetMachine): string => String.raw`
set +e; export LC_ALL=C
[ -e ${LOCKS.restart} ] && flock ${LOCKS.restart} true
digest() { sha256sum | cut -c 1-64; }
build() {
  [ -x "$2/bin/reknit" ] || return
  echo "$1 $(cat "$2/package.json" "$2"/dist/package/*.js | digest) $(sed -n 's/.*"version": *"\([^"]*\)".*/\1/p' "$2/package.json")"
}
echo "system $(uname -s)"; echo "arch $(uname -m)"
for tool in base64 flock gzip sha256sum systemctl tar timeout; do command -v $tool >/dev/null || echo "missing $tool"; done
[ -d /run/systemd/system ] || echo "missing a running systemd"
PATH="$PATH:/sbin" ip -o address | sed -n 's/.* inet6* \([^ /]*\).*/address \1/p'
cat /proc/net/tcp /proc/net/tcp6 | sed -n 's/^ *[0-9]*: \([^ ]*\) [^ ]* 0A .*/listener \1/p'
${Object.entries(HOMES)
  .map(([home, path]) => `build ${home} ${path}`)
  .join('; ')}
[ ! -e "$program" ] || [ "$program" -ef ${HOMES.current}/bin/reknit ] || echo "program $program"
unit=/etc/systemd/system/reknit.service
[ ! -e $unit ] || [ $unit -ef "$etc/reknit.service" ] || echo "unit $unit"
systemctl is-active --quiet reknit && echo active
[ -e /etc/systemd/system/multi-user.target.wants/reknit-watch.service ] && echo watch
grep -qszx '${ROOT_WATCH_DIRECTORY}/agent/config[.]json' /proc/[0-9]*/cmdline && echo watch
patterns="$data/agent/config.json
--data-dir=$data/${name}"
grep -qszxFe "$patterns" /proc/[0-9]*/cmdline && echo processes
ls -A "$data" | grep -qvx lost+found && echo data
ls -A "$data/${name}" | grep -q . && echo member
[ -e "$pending" ] && echo pending
[ -e "$etc/${YAML}" ] && grep -qs "outlived.: *.$(digest < "$etc/${YAML}")" "$data/agent/config.json" && echo outlived
sed -n '/^    "removed": \[$/,/^    \]/{/"name"/{N;s/.*: "\(.*\)",.*: "\(.*\)".*/removed \1 \2/p}}' "$data/agent/config.json"
[ ! -e ${LOCKS.run} ] || flock -n ${LOCKS.run} true || echo locked
for file in ${[YAML, ...IDENTITY_FILES, ...files.map(({ path }) => path)].map(shellWord).join(' ')}; do
  [ -e "$etc/$file" ] && printf 'file %s %s\n' "$(digest < "$etc/$file")" "$file"
done
sed 's/^/installed /' "$record"
[ -e "$etc/${YAML}" ] && echo "yaml $(base64 -w 0 "$etc/${YAML}")"
[ -e "${growthRecordIn('$data')}" ] && echo "growth $(base64 -w 0 "${growthRecordIn('$data')}")"
echo "clock $(date +%s)"`;

/** @throws OperationError */
export async function inspect(shell: RemoteShell, folder: FleetFolder, machine: FleetMachine): Promise<HostFacts> {
  const lines = (await shell.run('inspect the host', variablesOf(folder) + scriptFor(machine))).split('\n');
  const all = (key: string): readonly string[] =>
    lines.filter((line) => line.startsWith(`${key} `)).map((line) => line.slice(key.length + 1));
  const split = (text: string): readonly [digest: string, rest: string] => [text.slice(0, 64), text.slice(65)];
  const [[system = ''], [arch = ''], [yaml], installed] = [all('system'), all('arch'), all('yaml'), all('installed')];
  const builds = Object.keys(HOMES).flatMap((home) =>
    all(home)
      .map(split)
      .map(([id, version]) => [home, { id, version }]),
  );
  const busyPorts = all('listener').flatMap((listener) => portAt(machine.address, listener) ?? []);
  return {
    system,
    arch: ARCHES[arch] ?? arch,
    missingTools: all('missing'),
    clockAheadMs: 1000 * Number(all('clock')[0]) - Date.now(),
    addresses: all('address'),
    busyPorts,
    loopbackPorts: all('listener')
      .flatMap((listener) => loopbackPortOf(listener) ?? [])
      .filter((port) => !busyPorts.includes(port)),
    builds: Object.fromEntries(builds),
    otherProgram: all('program')[0],
    otherUnit: all('unit')[0],
    isActive: lines.includes('active'),
    hasOwnWatch: lines.includes('watch'),
    hasProcesses: lines.includes('processes'),
    hasData: lines.includes('data'),
    hasMemberData: lines.includes('member'),
    isPending: lines.includes('pending'),
    isOutlived: lines.includes('outlived'),
    removedHosts: all('removed'),
    isLocked: lines.includes('locked'),
    growth: readJson(GROWTH_RECORD, () => Buffer.from(all('growth')[0] ?? '', 'base64').toString()),
    digests: new Map(
      all('file')
        .map(split)
        .map(([digest, path]) => [path, digest]),
    ),
    unedited: new Set(all('file').flatMap((line) => (installed.includes(line) ? split(line)[1] : []))),
    yaml: yaml === undefined ? undefined : decodeYaml(Buffer.from(yaml, 'base64')),
  };
}

/** Returns the port of a listener in /proc/net/tcp if it is bound to this IPv4 address or to all. check-network.ts finds the others. */
function portAt(address: string, listener: string): number | undefined {
  const [bound = '', port = ''] = listener.split(':');
  const isInTheWay = /^0+$/.test(bound) || (isIP(address) === 4 && Buffer.from(bound, 'hex').reverse().join('.') === address);
  return isInTheWay ? Number.parseInt(port, 16) : undefined;
}

/** The kernel prints 127.0.0.1, also within an IPv6 address, and ::1 in these ways. */
function loopbackPortOf(listener: string): number | undefined {
  const [, port] = /^(?:(?:0{16}FFFF0000)?0100007F|0{24}01000000):(\w+)$/.exec(listener) ?? [];
  return port === undefined ? undefined : Number.parseInt(port, 16);
}

export const isOfThisCluster = ({ files, facts }: InspectedMachine): boolean =>
  files.some(({ path, content }) => IDENTITY_FILES.includes(path) && facts.digests.get(path) === digestOf(content));

/** Whether the host has this file with a content that did not come from the folder. */
export function isEdited({ facts, copy, files }: InspectedMachine, path: string): boolean {
  const { inFolder } = files.find((each) => each.path === path) ?? {};
  const isCopy = path === YAML ? facts.yaml === copy : inFolder !== undefined && facts.digests.get(path) === digestOf(inFolder);
  return facts.digests.has(path) && !facts.unedited.has(path) && !isCopy;
}
