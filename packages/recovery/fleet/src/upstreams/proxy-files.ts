// Keeps the files of one proxy written and loaded. One reload runs at a time, and the next covers all changes that came meanwhile.
import { backOffMs, type Millis, messageOf } from '@reknit/base';
import type { Backend, FileReport } from '@reknit/health';
import type { Runtime } from '@reknit/runtime';
import type { UpstreamFile, UpstreamsDriver } from './contract.js';
import { renderUpstreams, routesRequests } from './formats.js';

/** A reload that takes longer counts as failing until it ends, so that no stop waits for it. */
export const RELOAD_WITHIN_MS: Millis = 10_000;
/** The retries have no end, because the failure is a condition, and so somebody is paged. */
const RETRY_MS = { first: 1000, max: 15_000 };
/** How often the files are compared with what was written. */
const READ_EVERY_MS: Millis = 5000;

interface ProxyFilesOptions {
  readonly runtime: Pick<Runtime, 'clock' | 'log'>;
  readonly driver: Pick<UpstreamsDriver, 'read' | 'write'>;
  /** Resolves once the proxy uses its files, or with the failure. */
  readonly reload: () => Promise<string | undefined>;
  readonly onChange: () => void;
}

interface List {
  readonly backends: readonly Backend[];
  readonly text: string;
}

interface Kept {
  readonly declared: UpstreamFile;
  wanted: List;
  /** This is undefined until this agent has reloaded the proxy. */
  loaded: List | undefined;
  /** The addresses of the loaded list, and of each that was written since. */
  written: ReadonlySet<string>;
}

/** A failing instance is better than none: its probe may be what is wrong, and it gets requests again as soon as it is back. */
function listOf(declared: UpstreamFile, all: readonly Backend[]): List {
  const own = all.filter(({ component }) => component === declared.component);
  const wanted = own.some(({ state }) => state === 'ready') ? 'ready' : 'failing';
  const backends = own.filter(({ state }) => state === wanted);
  return { backends, text: renderUpstreams(declared, backends) };
}

const addressesOf = ({ backends }: List): readonly string[] => backends.map(({ address }) => address);

export class ProxyFiles {
  readonly #options: ProxyFilesOptions;
  readonly #kept: Map<string, Kept> = new Map();
  #declared: readonly UpstreamFile[] = [];
  #reloadingSince: Millis | undefined;
  #failure: { readonly text: string; readonly count: number; readonly retryAt: Millis } | undefined;
  /** The texts that were last written, or tried. */
  #triedTexts: string | undefined;
  #readAt: Millis = Number.NEGATIVE_INFINITY;

  constructor(options: ProxyFilesOptions) {
    this.#options = options;
  }

  get reports(): readonly FileReport[] {
    const now = this.#options.runtime.clock.now();
    const hangs = now - (this.#reloadingSince ?? now) > RELOAD_WITHIN_MS;
    const failure = this.#failure?.text ?? (hangs ? `its reload has not ended within ${RELOAD_WITHIN_MS / 1000} s` : undefined);
    return this.#declared.map((declared) => {
      const { component, file } = declared;
      const kept = this.#kept.get(file);
      const loaded = kept?.loaded?.backends.map(({ id }) => id) ?? [];
      const reachable = kept === undefined ? [] : [...new Set([...kept.written, ...addressesOf(kept.wanted)])];
      return { component, file, routes: routesRequests(declared), loaded, reachable, failure };
    });
  }

  /** A missing file exists when this returns, so that the proxy can start. */
  update(files: readonly UpstreamFile[], backends: readonly Backend[]): void {
    const now = this.#options.runtime.clock.now();
    const hasNewFile = this.#follow(files, backends);
    const all = [...this.#kept.values()];
    if (this.#reloadingSince !== undefined) return void (hasNewFile && this.#write(all.filter(({ loaded }) => !loaded)));
    const texts = all.map(({ wanted }) => wanted.text).join();
    const isChanged = texts !== this.#triedTexts;
    this.#triedTexts = texts;
    // The proxy may be back by now, so a new list does not wait for the end of the back-off.
    if (this.#failure !== undefined && now < this.#failure.retryAt && !isChanged) return;
    if (
      this.#failure !== undefined ||
      all.some(({ wanted, loaded }) => wanted.text !== loaded?.text) ||
      this.#isAltered(all, now)
    )
      return void this.#reload(all);
    for (const kept of all) kept.loaded = kept.wanted;
  }

  /** @returns whether a file is kept from now on */
  #follow(files: readonly UpstreamFile[], backends: readonly Backend[]): boolean {
    this.#declared = files;
    for (const [path, { declared }] of this.#kept)
      if (!files.some(({ file, component }) => file === path && component === declared.component)) this.#kept.delete(path);
    const before = this.#kept.size;
    for (const declared of files) {
      const wanted = listOf(declared, backends);
      const kept = this.#kept.get(declared.file);
      if (kept !== undefined) kept.wanted = wanted;
      // A file that this agent finds may list instances of which it has not heard yet.
      else if (wanted.backends.length > 0 || (this.#options.driver.read(declared.file) ?? '') === '')
        this.#kept.set(declared.file, { declared, wanted, loaded: undefined, written: new Set() });
    }
    return this.#kept.size > before;
  }

  #isAltered(all: readonly Kept[], now: Millis): boolean {
    if (now - this.#readAt < READ_EVERY_MS) return false;
    this.#readAt = now;
    return all.some(({ declared, wanted }) => this.#options.driver.read(declared.file) !== wanted.text);
  }

  /** @returns the first failure */
  #write(all: readonly Kept[]): string | undefined {
    const { driver } = this.#options;
    let failure: string | undefined;
    for (const kept of all) {
      const { declared, wanted } = kept;
      try {
        if (driver.read(declared.file) !== wanted.text) driver.write(declared.file, wanted.text, declared.format);
        kept.written = new Set([...kept.written, ...addressesOf(wanted)]);
      } catch (error) {
        failure ??= `${declared.file} cannot be written: ${messageOf(error)}`;
      }
    }
    return failure;
  }

  async #reload(all: readonly Kept[]): Promise<void> {
    const { runtime, reload, onChange } = this.#options;
    const { clock, log } = runtime;
    const lists = all.map((kept) => [kept, kept.wanted] as const);
    this.#reloadingSince = clock.now();
    const unwritten = this.#write(all);
    // One file that cannot be written must not hold back the others.
    const notLoaded = unwritten !== undefined && all.length === 1 ? undefined : await reload().catch(messageOf);
    const text = unwritten ?? notLoaded;
    this.#reloadingSince = undefined;
    if (text === undefined) {
      this.#failure = undefined;
      for (const [kept, list] of lists) {
        if (kept.loaded?.text !== list.text)
          log.log('info', `${kept.declared.file} lists ${addressesOf(list).join(', ') || 'no instance'}`);
        kept.loaded = list;
        kept.written = new Set(addressesOf(list));
      }
    } else {
      const count = this.#failure?.count ?? 0;
      if (count === 0) log.log('warn', `a proxy keeps its old list of instances: ${text}`);
      this.#failure = { text, count: count + 1, retryAt: clock.now() + backOffMs(RETRY_MS, count) };
    }
    onChange();
  }
}
