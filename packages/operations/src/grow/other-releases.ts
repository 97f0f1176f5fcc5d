// The programs were copied to the other hosts at some time, and the single machine may have got a new release since.
import { shellWord } from '@reknit/base';
import type { Problem } from '../install/check-network.js';
import type { RemoteHost } from '../install/remote-host.js';
import { programPathsOn } from './declaration.js';
import type { Growth } from './fleet.js';

const named = (patterns: readonly string[]): string => patterns.map((each) => `-name '${each}'`).join(' -o ');

/** Only code is compared, because a program writes other files itself. The limits keep a large directory from taking minutes. */
const CODE = named(['js', 'cjs', 'mjs', 'ts', 'py', 'rb', 'php', 'pl', 'sh', 'jar', 'dll'].map((each) => `*.${each}`));
const SKIPPED = named(['.?*', 'node_modules', 'site-packages', 'cache', 'tmp']);
const FIND_CODE = `-xdev -maxdepth 6 \\( ${SKIPPED} \\) -prune -o -type f \\( ${CODE} -o -perm -u+x ! -name '*.*' \\)`;
const NAMED_MAX = 3;

/** Returns the digest of each file of code, and of the target of each link among the paths. */
async function digestsOn({ shell }: Pick<RemoteHost, 'shell'>, paths: readonly string[]): Promise<ReadonlyMap<string, string>> {
  const script = `for each in ${paths.map(shellWord).join(' ')}; do
  [ ! -L "$each" ] || printf '%s  %s\\n' "$(readlink "$each" | sha256sum | cut -c 1-64)" "$each@"
  [ ! -e "$each" ] || find -H "$each" ${FIND_CODE} -exec sha256sum {} + || true
done`;
  const lines = (await shell.run('compare the programs', script)).split('\n');
  return new Map(lines.map((line) => [line.slice(66), line.slice(0, 64)]));
}

export async function findOtherReleases({
  grown,
  first,
  hosts,
}: Pick<Growth, 'grown' | 'first' | 'hosts'>): Promise<readonly Problem[]> {
  const problemsOn = async (host: RemoteHost): Promise<readonly Problem[]> => {
    const paths = programPathsOn(host.name, grown).filter((path) => path !== '/');
    const [originals, copies] = await Promise.all([digestsOn(first, paths), digestsOn(host, paths)]);
    const other = [...originals].flatMap(([path, digest]) =>
      (copies.get(path) ?? digest) === digest ? [] : path.replace(/@$/, ''),
    );
    if (other.length === 0) return [];
    const names = `${other.slice(0, NAMED_MAX).join(', ')}${other.length > NAMED_MAX ? ' and more' : ''}`;
    return [{ host: host.name, text: `it has another version of ${names}; copy the programs from ${first.name} again` }];
  };
  return (await Promise.all(hosts.filter((each) => each !== first).map(problemsOn))).flat();
}
