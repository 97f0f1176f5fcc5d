// Who may read the files that `reknit install` ships. All belong to root, and a component with `user` gets those that it names,
// through its group. The modes on the operator's computer say nothing, because a umask or git has chosen them.
import { posix } from 'node:path';
import { shellWord } from '@reknit/base';
import { parseReknitFile } from '@reknit/host/components';
import type { ProcessComponent } from '@reknit/kinds';
import { warnings } from '../common/progress.js';
import { type FleetMachine, IDENTITY_FILES } from './fleet-folder.js';

type Reader = Pick<ProcessComponent, 'user' | 'group'>;

const textsIn = (value: unknown): readonly string[] =>
  typeof value === 'string' ? [value] : typeof value === 'object' ? Object.values(value ?? {}).flatMap(textsIn) : [];

/** Returns `a` and `a/b` for `a/b/c`. */
const parentsOf = (path: string): readonly string[] => [...path.matchAll(/\//g)].map(({ index }) => path.slice(0, index));

/** Returns the shipped files and folders that a component names, and those below them. */
function namedBy(
  component: ProcessComponent,
  shipped: readonly string[],
  configDir: string,
  ofAgent: readonly string[],
): string[] {
  const { cwd, command, config, env, hooks, reload, detect, verify, runs, rollout, kind } = component;
  const words = textsIn([cwd, command, config, env, hooks, reload, detect, verify, runs, rollout, kind?.settings]).flatMap(
    (text) => [text, ...text.split(/[\s"'=,:;&<]+/)],
  );
  const named = new Set(words.map((word) => posix.relative(configDir, posix.resolve(cwd, word))));
  return shipped.filter((path) => {
    const absolute = posix.join(configDir, path);
    return (
      config.includes(absolute) || (!ofAgent.includes(absolute) && [path, ...parentsOf(path)].some((each) => named.has(each)))
    );
  });
}

/**
 * @param yamls the first to name a file keeps it, so what is running comes first
 * @returns undefined if one of them can be read only on the host
 */
export function readersOf(
  { name, files }: FleetMachine,
  configDir: string,
  yamls: readonly string[],
): ReadonlyMap<string, Reader> | undefined {
  const parsed = yamls.map((text) => parseReknitFile(text, configDir)).flatMap((read) => (read.ok ? [read.file] : []));
  if (parsed.length < yamls.length) return undefined;
  const components = parsed.flatMap((file) => file.components);
  const ofAgent = textsIn([
    parsed.map(({ pages, backup, fleet }) => [pages, backup, fleet]),
    components.map(({ envFiles, backup }) => [envFiles, backup]),
  ]);
  const shipped = [...new Set(files.flatMap(({ path }) => (IDENTITY_FILES.includes(path) ? [] : [...parentsOf(path), path])))];
  const readers = new Map<string, Reader>();
  for (const component of components.filter(
    ({ user = 'root', policy }) => user !== 'root' && policy.hosts?.includes(name) !== false,
  ))
    for (const path of namedBy(component, shipped, configDir, ofAgent)) {
      const first = readers.get(path) ?? component;
      readers.set(path, first);
      if ((first.group ?? first.user) !== (component.group ?? component.user))
        warnings.publish(
          `warning: ${name}: ${component.name} may not read ${path}, which is for the group of ${first.user}; give it a copy, or the same  group:`,
        );
    }
  return readers;
}

/** It exists while the directory is open because of a grant. */
const OPENED = '"$etc/.opened"';

/** Otherwise somebody else has opened the directory, and may rely on the modes of its files. */
export const IS_PRIVATE = `{ [ -e ${OPENED} ] || [ "$(stat -Lc %a "$etc")" = 700 ]; }`;

/** Closes what was added by hand, and then opens the directory as little as its readers need. systemd wants its units readable. */
const OPEN = `if ${IS_PRIVATE}; then
  touch ${OPENED}
  find "$etc/" -type f ! -name '*.service' -exec chmod o= {} +
  set -- $(find "$etc/" -mindepth 1 ! -type l ! -gid 0 -perm -g=r -exec stat -c %g {} + | sort -u)
  case $# in
    0) chmod 700 "$etc"; rm ${OPENED};;
    1) chgrp "$1" "$etc"; chmod 710 "$etc";;
    *) chmod 711 "$etc";;
  esac
fi`;

/** A missing user or file is passed over: the start of the component reports it. @param revoked the files that nobody needs */
export function accessScript(readers: ReadonlyMap<string, Reader>, revoked: readonly string[]): string {
  const at = (path: string): string => `"$etc"/${shellWord(path)}`;
  const grants = [...readers].map(([path, { user, group }]) => {
    const gid = group === undefined ? `"$(id -g -- ${shellWord(`${user}`)})"` : shellWord(`${group}`);
    const parents = parentsOf(path).map((each) => `; chmod go+x ${at(each)}`);
    return `if gid=${gid} && chgrp -- "$gid" ${at(path)}; then chmod g=rX ${at(path)}${parents.join('')}; fi`;
  });
  const revocations = revoked.filter((path) => !path.endsWith('.service')).map(at);
  const revoke = revocations.length === 0 ? [] : [`if ${IS_PRIVATE}; then chmod go= ${revocations.join(' ')}; fi`];
  return revoke.length + grants.length === 0 ? '' : [...revoke, ...grants, OPEN].join('\n');
}
