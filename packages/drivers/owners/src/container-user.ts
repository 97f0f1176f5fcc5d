// Finds the ids of a container's user. Its name means nothing on this machine, and they decide which files it may open.
import { readText } from '@reknit/linux';
import { type Container, pidOf } from './container-state.js';
import type { DockerApi } from './docker-api.js';
import type { ServiceAccount } from './owner.js';

/** The key has the image's id, so an entry never changes. Old images are forgotten beyond this number. */
const KNOWN_MAX = 1000;

export class ContainerUsers {
  readonly #api: DockerApi;
  readonly #known: Map<string, ServiceAccount> = new Map();

  constructor(api: DockerApi) {
    this.#api = api;
  }

  /** Returns undefined for a container that starts as root, because its program may switch to any user. */
  async accountOf(container: Container): Promise<ServiceAccount | undefined> {
    const { User } = container.Config;
    if (/^(?:root|0)?(?::|$)/.test(User)) return undefined;
    const key = `${container.Image} ${User}`;
    const account = this.#known.get(key) ?? ofProcess(pidOf(container)) ?? (await this.#ofImage(container));
    if (this.#known.size >= KNOWN_MAX) this.#known.clear();
    if (account !== undefined) this.#known.set(key, account);
    return account;
  }

  async #ofImage({ Id, Config }: Container): Promise<ServiceAccount | undefined> {
    const [user = '', group = ''] = Config.User.split(':');
    const numberIn = (text = ''): number | undefined => (/^\d+$/.test(text) ? Number(text) : undefined);
    const fields = numberIn(user) === undefined ? await this.#passwdEntry(Id, user) : [];
    const uid = numberIn(user) ?? numberIn(fields[2]);
    return uid === undefined ? undefined : { uid, gid: numberIn(group || fields[3]) };
  }

  /** The answer is a tar archive, in which zeros surround the text. */
  async #passwdEntry(id: string, user: string): Promise<readonly string[]> {
    const answer = await this.#api.ask('GET', `/containers/${id}/archive?path=/etc/passwd`).catch(() => undefined);
    const lines = answer?.status === 200 ? answer.bytes.toString('latin1').replaceAll('\0', '\n').split('\n') : [];
    return lines.find((line) => line.startsWith(`${user}:`))?.split(':') ?? [];
  }
}

function ofProcess(pid: number | undefined): ServiceAccount | undefined {
  const [, uid, gid] = (pid !== undefined && /^Uid:\s+(\d+).*\nGid:\s+(\d+)/m.exec(readText(`/proc/${pid}/status`))) || [];
  return uid === undefined ? undefined : { uid: Number(uid), gid: Number(gid) };
}
