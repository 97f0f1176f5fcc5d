// Brings the env files and backup keys of components from one host to another, with their owner and mode. The content passes through
// this process, and touches neither its disk nor a command line.
import { posix } from 'node:path';
import { shellWord } from '@reknit/base';
import { subjectsOf } from '@reknit/config';
import type { ReknitFile } from '@reknit/host/components';
import { asRunnable, type ProcessComponent } from '@reknit/kinds';
import { instantiate } from '@reknit/launch';
import { componentsOn, hostIn } from '../cluster/layout/fleet-host.js';
import type { RemoteHost } from './remote-host.js';

/** Users and groups go by their names, because their numbers differ between machines. */
interface Entry {
  readonly path: string;
  readonly user: string;
  readonly group: string;
  readonly mode: string;
  readonly isLink: boolean;
}

export interface OwnedFile extends Entry {
  readonly content: Buffer;
  /** The directories above it, the topmost first. */
  readonly parents: readonly Entry[];
}

/** A hook that runs before the start may be what writes the env files. */
const envFilesOf = (component: ProcessComponent): readonly string[] =>
  component.hooks?.['before-start'] === undefined
    ? subjectsOf(asRunnable(component)).flatMap(
        (_, at) => instantiate(component, { instance: at + 1, port: component.ports[at] }).envFiles ?? [],
      )
    : [];

/** Returns the files that a host needs for what may run on it. */
export function envFilesOn(host: string, file: ReknitFile): readonly string[] {
  const components = componentsOn(hostIn(file.fleet!, file.cluster, host), file);
  const ofBackups = [file, ...components].flatMap(({ backup }) => [backup?.envFile, backup?.keyFile, backup?.oldKeyFiles].flat());
  return [...new Set([...components.flatMap(envFilesOf), ...ofBackups].filter((path) => path !== undefined))];
}

const parentsOf = (path: string): readonly string[] =>
  posix.dirname(path) === '/' ? [] : [...parentsOf(posix.dirname(path)), posix.dirname(path)];

/** Returns undefined if the host has no such file. @throws OperationError */
export async function readOwnedFile({ shell }: RemoteHost, path: string): Promise<OwnedFile | undefined> {
  const paths = [...parentsOf(path), path];
  const script = `[ -f ${shellWord(path)} ] || exit 0
for each in ${paths.map(shellWord).join(' ')}; do echo "$(stat -Lc '%U %u %G %g %a' "$each") $([ ! -L "$each" ] || echo link)"; done
base64 -w 0 ${shellWord(path)}`;
  const lines = (await shell.run(`read ${path}`, script)).split('\n');
  if (lines.length < paths.length) return undefined;
  const entries = paths.map((each, at): Entry => {
    const [user, uid, group, gid, mode, link] = lines[at]!.split(' ');
    const named = (name: string, id: string): string => (name === 'UNKNOWN' ? id : name);
    return { path: each, user: named(user!, uid!), group: named(group!, gid!), mode: mode!, isLink: link === 'link' };
  });
  return { ...entries.at(-1)!, parents: entries.slice(0, -1), content: Buffer.from(lines[paths.length] ?? '', 'base64') };
}

/**
 * A missing directory is made like its original. A link is not, because it belongs to a release that the host lacks. A file that is
 * replaced stays beside it as NAME.edited-TIME. @throws OperationError
 */
export async function writeOwnedFile({ shell }: RemoteHost, file: OwnedFile): Promise<void> {
  const like = ({ user, group, mode }: Entry): string => `-o ${shellWord(user)} -g ${shellWord(group)} -m ${mode}`;
  const make = (each: Entry): string =>
    each.isLink
      ? `{ echo ${shellWord(`the link ${each.path} is missing, so copy the programs first`)} >&2; exit 1; }`
      : `install -d ${like(each)} ${shellWord(each.path)}`;
  // A lost connection looks like the end of the input, so the size is checked.
  const script = `${file.parents.map((each) => `[ -d ${shellWord(each.path)} ] || ${make(each)}`).join('\n')}
file=${shellWord(file.path)}; received=$(mktemp /run/reknit-file.XXXXXX); trap 'rm -f "$received"' EXIT
cat > "$received"; [ "$(wc -c < "$received")" -eq ${file.content.length} ]
install -T ${like(file)} "$received" "$file.partial"; sync "$file.partial"
mv -T --backup=simple --suffix=".edited-$(date +%Y%m%dT%H%M%S)" "$file.partial" "$file"`;
  await shell.run(`write ${file.path} for ${file.user}`, script, { input: file.content });
}
