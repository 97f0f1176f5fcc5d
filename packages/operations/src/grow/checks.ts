// Finds all that would keep the fleet from taking a single machine's deployment over, while that still serves.
import { randomBytes } from 'node:crypto';
import { parseJson, shellWord } from '@reknit/base';
import { checkComponentPorts, type Problem } from '../install/check-network.js';
import { type RemoteHost, stagedName } from '../install/remote-host.js';
import { failureOf } from '../install/ssh.js';
import {
  admitsOnlyLoopback,
  backupFoldersIn,
  databasesOf,
  declaredRulesOf,
  directoriesOn,
  directoryOf,
  programPathsOn,
  whyDataLeft,
  whyUnreachable,
} from './declaration.js';
import type { Growth } from './fleet.js';

const on = (host: string | null, texts: readonly (string | undefined)[]): readonly Problem[] =>
  texts.flatMap((text) => (text === undefined ? [] : { host, text }));

export async function findProblems(growth: Growth): Promise<readonly Problem[]> {
  const { folder, grown, single, first, hosts } = growth;
  // A copy that came along with the programs was taken from a running server.
  const ofData = [
    ...on(null, whyDataLeft(single.origin, grown, folder.file)),
    ...(await findCopies(growth)).map(({ host, name, directory }) => ({
      host: host.name,
      text: `${directory} is not empty, and ${name} has to be copied there; move it away`,
    })),
  ];
  // The fleet may have begun already, and then holds the ports. `apply` makes its own checks.
  if (single.isRetired) return ofData;
  const obstacles = await Promise.all(hosts.map((host) => obstaclesOn(host, growth)));
  const common = new Set(hosts.length === 1 ? [] : obstacles[0]!.filter((text) => obstacles.every((all) => all.includes(text))));
  const ofHosts = hosts.flatMap(({ name }, at) => on(name, [...new Set(obstacles[at]).difference(common)]));
  return [
    ...ofData,
    ...on(first.name, [await single.whyNotAsDeclared()]),
    ...on(first.name, whyUnreachable(single.origin, grown, first.machine.facts.loopbackPorts ?? [])),
    ...on(first.name, await whyNotAdmitted(growth)),
    ...on(null, [...common]),
    ...ofHosts,
    ...on(null, await whyBackupsApart(growth)),
    ...(await checkComponentPorts(folder, grown, hosts)),
  ];
}

/**
 * Call it before env files are copied, which creates their directories. A host's own check finds only the interpreter of `node app.js`, so
 * the missing script would show when the first host is lost.
 */
export async function findMissingPrograms({
  grown,
  first,
  hosts,
}: Pick<Growth, 'grown' | 'first' | 'hosts'>): Promise<readonly Problem[]> {
  const presentOn = async ({ shell }: RemoteHost, paths: readonly string[]): Promise<readonly string[]> => {
    const script = `for each in ${paths.map(shellWord).join(' ')}; do [ ! -e "$each" ] || printf '%s\\n' "$each"; done`;
    const found = (await shell.run('look for the programs', script)).split('\n');
    return paths.filter((path) => found.includes(path));
  };
  const whyMissing = async (host: RemoteHost): Promise<readonly Problem[]> => {
    const paths = programPathsOn(host.name, grown);
    const [originals, copies] = await Promise.all([presentOn(first, paths), presentOn(host, paths)]);
    const missing = originals.filter((path) => !copies.includes(path));
    return missing.length === 0 ? [] : on(host.name, [`it lacks ${missing.join(', ')}; copy the programs from ${first.name}`]);
  };
  return (await Promise.all(hosts.filter((each) => each !== first).map(whyMissing))).flat();
}

async function obstaclesOn(host: RemoteHost, { folder, single, first }: Growth): Promise<readonly string[]> {
  const staged = stagedName();
  const path = `${folder.configDir}/${staged}`;
  await host.stage(staged, folder.text);
  const replaces = host === first ? ['--replaces', single.dataDir] : [];
  const ended = await host.reknit(['config', 'check', path, '--host', host.name, '--json', ...replaces]);
  await host.discard(staged);
  // An unsafe setting is an obstacle that also fails the check.
  const texts: readonly string[] = Object(parseJson(ended.output)).obstacles ?? (ended.code === 0 ? [] : [failureOf(ended)]);
  return texts.map((text) => text.replaceAll(path, folder.file));
}

export interface Copy {
  readonly host: RemoteHost;
  readonly name: string;
  readonly directory: string;
}

/** Finds the directories of the other hosts that hold something, of the databases that the single machine has. */
export async function findCopies({ grown, single, first, hosts }: Growth): Promise<readonly Copy[]> {
  const names = databasesOf(single.origin).map(({ name }) => name);
  const copies: Copy[] = [];
  for (const host of hosts.filter((each) => each !== first))
    for (const [name, directory] of [...directoriesOn(host.name, grown)].filter(([each]) => names.includes(each))) {
      const list = `[ ! -e ${shellWord(directory)} ] || ls -A ${shellWord(directory)}`;
      const entries = (await host.shell.run(`list ${directory}`, list)).split('\n');
      if (entries.some((each) => each !== '' && each !== 'lost+found')) copies.push({ host, name, directory });
    }
  return copies;
}

async function whyNotAdmitted({ folder, grown, single, first }: Growth): Promise<readonly string[]> {
  const texts: string[] = [];
  for (const old of databasesOf(single.origin).filter(({ driver }) => driver === 'postgres')) {
    const path = `${directoryOf(old)}/pg_hba.conf`;
    const { code, output } = await first.shell.attempt(`cat ${shellWord(path)}`);
    const declared = declaredRulesOf(old.name, grown);
    if (code === 0 && admitsOnlyLoopback([...declared, output].join('\n')))
      texts.push(
        `${path} admits only the loopback, but the proxies connect from all hosts; give ${old.name} rules for them under  hba:  in ${folder.file}`,
      );
  }
  return texts;
}

/** Only a file that one host writes and the others see proves that a folder is shared. */
async function whyBackupsApart({ folder, grown, single, first, hosts }: Growth): Promise<readonly string[]> {
  const texts: string[] = [];
  for (const { name, to, hosts: names } of backupFoldersIn(grown)) {
    const others = hosts.filter((host) => host !== first && names.includes(host.name));
    if (others.length === 0) continue;
    // A share may refuse root.
    const write = `at=${shellWord(to)}; until [ -d "$at" ]; do at=$(dirname "$at"); done; mark="$at/.reknit-${randomBytes(4).toString('hex')}"
touch "$mark" 2>/dev/null || setpriv --reuid ${shellWord(single.origin.user)} touch "$mark"; echo "$mark"`;
    const mark = shellWord(await first.shell.run(`write to ${to}`, write));
    const seen = await Promise.all(others.map(({ shell }) => shell.attempt(`[ -e ${mark} ]`))).finally(() =>
      first.shell.attempt(`rm -f ${mark} || setpriv --reuid ${shellWord(single.origin.user)} rm -f ${mark}`),
    );
    const apart = others.filter((_, at) => seen[at]!.code !== 0).map((host) => host.name);
    if (apart.length > 0)
      texts.push(
        `the backup of ${name} goes to ${to}, which ${first.name} does not share with ${apart.join(', ')}; in ${folder.file} name a folder that all hosts mount, or a bucket`,
      );
  }
  return texts;
}
