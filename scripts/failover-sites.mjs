// Starts the sites of tests/failover, tests/copies and tests/power.
// Each is a process with its own network, mounts and process ids, so sites never meet, and the kernel
// removes all that a site has made when that process ends.
import { spawn, spawnSync } from 'node:child_process';
import { once } from 'node:events';
import { chmodSync, mkdirSync, mkdtempSync, rmSync } from 'node:fs';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { createInterface } from 'node:readline';
import { fileURLToPath } from 'node:url';
import { build } from 'rolldown';
import { bundleCode } from './package/code.mjs';

const ROOT = fileURLToPath(new URL('..', import.meta.url));
const UNSHARE = ['--net', '--mount', '--ipc', '--pid', '--fork', '--kill-child', '--mount-proc'];
/** The shell is process 1, and collects the orphans. */
const INIT = ['sh', '-c', '"$@"; exit $?', 'sh'];

/** Fencing is switched off by these edits to a bundle, so the product needs no switch for it. Each text must occur exactly once. */
const WITHOUT_FENCING = ['AGENT_KILLS_AT = 0.7;', 'WATCHDOG_KILLS_AT = 0.85;'].map((find) => ({
  file: 'packages/recovery/model/dist/state/promises.js',
  find,
  replace: find.replace(/[\d.]+;/, '1000;'),
}));

export class Sites {
  /** Inside the checkout, the bundles find the libraries. */
  #bundles = join(ROOT, 'tmp', `failover-${process.pid}-${Date.now()}`);
  #open = new Set();

  /** @param {'failover' | 'copies' | 'power'} harness a folder of tests */
  static async create(harness = 'failover') {
    if (spawnSync('unshare', [...UNSHARE, 'true']).status !== 0)
      throw new Error('cannot make namespaces: run this as root, on Linux with util-linux and iproute2');
    const sites = new Sites();
    mkdirSync(sites.#bundles, { recursive: true });
    // The harness is bundled, because Node.js would not find its TypeScript files by their `.js` names.
    await build({
      input: join(ROOT, 'tests', harness, 'index.ts'),
      platform: 'node',
      external: ['pg', 'ioredis'],
      transform: { target: 'node26' },
      output: { file: join(sites.#bundles, 'site.mjs'), format: 'esm' },
      logLevel: 'silent',
    });
    return sites;
  }

  /**
   * Bundles the built checkout as it is published, so that a later build changes no running site.
   * @param {'with fencing' | 'without fencing'} kind
   * @returns the program to run
   */
  async bundleReknit(kind) {
    const output = join(this.#bundles, kind.replace(' ', '-'));
    await bundleCode(ROOT, output, kind === 'with fencing' ? [] : [applying(WITHOUT_FENCING)]);
    return join(output, 'main.js');
  }

  /** @param options the `SiteOptions` of the harness's site.ts, without a directory */
  async open(options, parent = tmpdir()) {
    const directory = mkdtempSync(join(parent, 'reknit-failover-'));
    // The databases run as their own users.
    chmodSync(directory, 0o755);
    const env = { PATH: `${process.env.PATH}:/usr/sbin:/sbin` };
    const words = [...UNSHARE, ...INIT, process.execPath, join(this.#bundles, 'site.mjs')];
    const child = spawn('unshare', words, { env, detached: true, stdio: ['pipe', 'pipe', 'inherit'] });
    const exit = once(child, 'exit');
    const answers = createInterface(child.stdout)[Symbol.asyncIterator]();
    // A site that has ended is noticed by its missing answer.
    child.stdin.on('error', () => undefined);
    const site = {
      directory,
      /** Makes one request of the harness's index.ts at a time. */
      ask: async (name, argument) => {
        child.stdin.write(`${JSON.stringify([name, argument])}\n`);
        const { result, error } = JSON.parse((await answers.next()).value ?? '{ "error": "the site has ended" }');
        if (error !== undefined) throw new Error(`${error}; the logs are in ${directory}`);
        return result;
      },
      /** @param {'keep' | 'remove'} logs */
      close: async (logs) => {
        this.#open.delete(site);
        child.stdin.end();
        await exit;
        if (logs === 'remove') rmSync(directory, { recursive: true, force: true, maxRetries: 3 });
      },
    };
    this.#open.add(site);
    await site.ask('open', { ...options, directory }).catch(async (error) => {
      await site.close('keep');
      throw error;
    });
    return site;
  }

  async close() {
    await Promise.all([...this.#open].map((site) => site.close('remove')));
    rmSync(this.#bundles, { recursive: true, force: true });
  }
}

function applying(edits) {
  const missing = new Set(edits);
  return {
    name: 'edits',
    transform: (code, id) =>
      edits
        .filter(({ file }) => id === join(ROOT, file))
        .reduce((text, edit) => {
          if (text.split(edit.find).length === 2) missing.delete(edit);
          return text.replace(edit.find, () => edit.replace);
        }, code),
    buildEnd() {
      for (const { file, find } of missing) this.error(`${file} must contain "${find}" exactly once; update WITHOUT_FENCING`);
    },
  };
}
