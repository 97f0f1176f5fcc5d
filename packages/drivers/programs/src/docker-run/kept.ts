// The stopped containers of an instance. They stay, as they would without Reknit, because they may hold the only copy of some files.
// The exception is a container that only repeats the one before it, so that a crash loop or a schedule does not fill the disk.
import type { Millis } from '@reknit/base';
import type { DockerApi } from '@reknit/owners';
import { ANSWER_MS, filtered, type Inspected, inspect } from './requests.js';

export interface KeptContainer {
  readonly id: string;
  readonly name: string;
}

interface Listed {
  readonly Id: string;
  readonly Names: readonly string[] | null;
  readonly State: string;
  readonly Labels: Readonly<Record<string, string>> | null;
}

/** Docker's own restart policies count a start as successful after this time. */
const FAILED_START_MS: Millis = 10_000;
/** Temporary files, logs, locks and caches are no reason to keep one more container. */
const SCRATCH = /^\/(?:tmp|run|var\/(?:tmp|run|lock|log|cache))(?:\/|$)|\/\.cache\/|\.(?:log|pid|lock|pyc)$/;
const DELETED = 2;

/** Returns the newest first. @param labelPrefix what the labels of all starts of the instance begin with */
export async function listKept(api: DockerApi, labelPrefix: string): Promise<readonly KeptContainer[]> {
  const [key = '', start = ''] = labelPrefix.split('=');
  const listed = await api.json<readonly Listed[]>('GET', `/containers/json?all=1&${filtered({ label: [key] })}`, ANSWER_MS);
  return (listed ?? [])
    .filter(({ State, Labels }) => State === 'exited' && Labels?.[key]?.startsWith(start))
    .map(({ Id, Names }) => ({ id: Id, name: Names?.[0]?.slice(1) ?? Id }));
}

/**
 * Removes a container that has exited by itself if it has written only scratch files like the one before it, or if it is a failed start
 * that has written only to the same paths as the failed start before it. The earlier one always stays, and so do all volumes.
 * Returns whether it has removed it.
 */
export async function removeIfRepeated(api: DockerApi, labelPrefix: string, id: string): Promise<boolean> {
  const kept = await listKept(api, labelPrefix);
  const at = kept.findIndex((each) => each.id === id);
  const earlierId = at < 0 ? undefined : kept[at + 1]?.id;
  if (earlierId === undefined) return false;
  const [own, earlier] = await Promise.all([remainsOf(api, id), remainsOf(api, earlierId)]);
  if (own === undefined || earlier === undefined || !repeats(own, earlier)) return false;
  // Without `force`, Docker refuses if somebody has started it meanwhile.
  return (await api.ask('DELETE', `/containers/${id}`, ANSWER_MS)).status < 400;
}

interface Remains {
  readonly isFailedStart: boolean;
  /** What it has written apart from scratch files, and where its anonymous volumes are mounted. */
  readonly paths: readonly string[];
}

function repeats(own: Remains, earlier: Remains): boolean {
  if (own.isFailedStart && earlier.isFailedStart) return own.paths.every((path) => earlier.paths.includes(path));
  return own.paths.length === 0 && earlier.paths.length === 0;
}

/** Returns undefined if the container is gone. */
async function remainsOf(api: DockerApi, id: string): Promise<Remains | undefined> {
  const [container, changes] = await Promise.all([
    inspect(api, id),
    api.json<readonly { readonly Path: string; readonly Kind: number }[] | null>('GET', `/containers/${id}/changes`, ANSWER_MS),
  ]);
  if (container === undefined || changes === undefined) return undefined;
  const { Created, State, Mounts } = container;
  // Docker also lists the folders above each change, and the mount points that it has made itself.
  const folders = new Set(changes?.map(({ Path }) => Path.slice(0, Path.lastIndexOf('/'))));
  const isOfDocker = (path: string): boolean =>
    path.endsWith('/docker-init') || Mounts.some(({ Destination }) => Destination === path);
  const written = (changes ?? []).filter(({ Path, Kind }) => Kind !== DELETED && !folders.has(Path) && !isOfDocker(Path));
  return {
    isFailedStart: State.ExitCode !== 0 && Date.parse(State.FinishedAt) - Date.parse(Created) < FAILED_START_MS,
    paths: [...written.map(({ Path }) => Path), ...Mounts.filter(isAnonymous).map(({ Destination }) => Destination)].filter(
      (path) => !SCRATCH.test(path),
    ),
  };
}

const isAnonymous = ({ Name = '' }: Inspected['Mounts'][number]): boolean => /^[0-9a-f]{64}$/.test(Name);

/** Says where the files of a stopped container are, and how to get rid of them. */
export const describeKept = (subject: string, name: string): string =>
  `${subject}: its stopped container ${name} is kept; copy its files with  docker cp ${name}:PATH . , or remove it with  docker rm ${name}`;
