// Shows an owned service to the examiner: its declaration is the owner's, and its files and sockets are those that its processes see.
import { portOf } from '@reknit/diagnosis/causes';
import type { ExaminedInstance, OwnNetwork, Wiring } from '@reknit/examine';
import { isWildcard, machineId, reachedAt } from '@reknit/examine';
import { hasOwnNamespace, type Mount, mountOf, readMounts } from '@reknit/linux';
import type { ServiceDeclaration } from '@reknit/owners';
import type { ServiceName } from './standing.js';

/** nginx reads its settings without being told where they are. Its callees are named in them. */
const unnamedSettingsOf = (unit: string, words: readonly string[]): readonly string[] =>
  unit === 'nginx' && !words.includes('-c') ? ['/etc/nginx/nginx.conf'] : [];

/** Returns the instance as if Reknit had started what the owner declares. */
export function asDeclaredByOwner(
  managed: ExaminedInstance,
  { kind, name }: ServiceName,
  {
    command: words,
    cwd = '/',
    env,
    user,
    files,
    image,
    unreadEnvFiles,
    memoryLimitBytes,
    generatedVariables,
  }: ServiceDeclaration,
): ExaminedInstance {
  const [command = '', ...args] = words;
  // The accounts of a container are not those of this machine.
  const account = kind === 'unit' || /^\d+(?::|$)/.test(user ?? '') ? user?.split(':')[0] : undefined;
  const declared = {
    cwd,
    env,
    ...(account && { user: account }),
    ...(memoryLimitBytes && { limits: { memoryBytes: memoryLimitBytes } }),
  };
  // A unit's files take effect only at a start, like an env file.
  const envFiles = kind === 'unit' ? files : [];
  const config = [...managed.component.config, ...(kind === 'unit' ? unnamedSettingsOf(name, words) : [])];
  // What differs between the two is given to one process, and counts as no change of the declaration or the settings.
  const lasting = Object.fromEntries(Object.entries(env).filter(([key]) => !generatedVariables?.includes(key)));
  return {
    ...managed,
    component: { ...managed.component, ...declared, env: lasting, command: [...words, image ?? ''], config },
    instance: { ...managed.instance, ...declared, command, args, envFiles },
    ...(unreadEnvFiles.length === 0 && { variables: env }),
  };
}

/**
 * Returns its mounts while none of its processes can be looked at. Of a container, only what this machine has lent it can be reached.
 * @param last the table of its last process, because a mount that is missing from the next one would count as lost
 */
function mountsWithoutProcess(
  { kind }: ServiceName,
  lent: ServiceDeclaration['mounts'],
  last: readonly Mount[] | undefined,
): readonly Mount[] {
  const own = readMounts();
  if (kind === 'unit' && last === undefined) return own;
  const lasting = (last ?? []).map(({ root: _, ...mount }) => mount);
  const sourced = lent.map(({ source, target }): Mount => {
    const seen = lasting.find(({ path }) => path === target);
    return { ...mountOf(source, own), ...seen, path: target, source };
  });
  const unreachable = (lasting.length > 0 ? lasting : own.slice(-1)).map((mount): Mount => ({ ...mount, isUnreachable: true }));
  const all = kind === 'unit' ? [...own, ...lasting] : [...unreachable, ...sourced];
  return [...new Map(all.map((mount) => [mount.path, mount])).values()].sort((a, b) => b.path.length - a.path.length);
}

/** Makes what this machine has lent to a container reachable without its process. */
const withSources = (mounts: readonly Mount[], lent: ServiceDeclaration['mounts']): readonly Mount[] =>
  mounts.map((mount) => {
    const source = lent.find(({ target }) => target === mount.path)?.source;
    return source === undefined ? mount : { ...mount, source };
  });

export const wiringOf = ({ kind, name }: ServiceName, declaration: ServiceDeclaration | undefined): Wiring => ({
  kind,
  name,
  requires: declaration?.requires ?? [],
  networks: declaration?.networks ?? [],
  aliases: declaration?.aliases ?? [],
  publishedPorts: declaration?.ports.flatMap(({ published }) => published?.port ?? []) ?? [],
});

/** The mounts that a service sees. It remembers those of its last process. */
export class SeenMounts {
  #last: readonly Mount[] | undefined;

  /** @param isLasting false if the process may be about to exit, so that its root would be gone in the middle of an examination */
  read(
    service: ServiceName,
    declaration: ServiceDeclaration | undefined,
    pid: number | undefined,
    isLasting: boolean,
  ): readonly Mount[] {
    const [seen, lent] = [hasOwnNamespace(pid, 'mnt') ? readMounts(pid) : [], declaration?.mounts ?? []];
    if (seen.length === 0) return mountsWithoutProcess(service, lent, this.#last);
    this.#last = seen;
    return isLasting || service.kind === 'unit' ? seen : withSources(seen, lent);
  }
}

/** @param declaration with the addresses that it had last */
export function networkOf(declaration: ServiceDeclaration, pid: number | undefined): OwnNetwork {
  const { ports, addresses } = declaration;
  const published = (inner: number): readonly string[] =>
    ports.flatMap(({ port, published }) => (port === inner && published ? reachedAt(`${published.host}:${published.port}`) : []));
  return {
    pid,
    addresses,
    ports: ports.map(({ port }) => port),
    publishedPorts: new Map(ports.flatMap(({ port, published }) => (published ? [[published.port, port] as const] : []))),
    published: ports.flatMap(({ port, published }) => (published ? [{ inner: port, ...published }] : [])),
    reachedAt(listener) {
      const port = portOf(listener);
      if (!isWildcard(listener) && addresses.every((address) => listener !== `${address}:${port}`)) return [];
      // Every machine gives its containers the same addresses.
      return [...addresses.map((address) => `${address}:${port}@${machineId()}`), ...published(port)];
    },
  };
}
