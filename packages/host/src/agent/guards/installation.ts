// Notices that the files from which this agent runs were removed or replaced, and keeps it working.
//
// The agent loads its dashboard, its metrics and the clients of databases on first use, and `npm install` deletes their modules. So it
// holds the package's modules open, which costs no memory, and loads them from these descriptors once the package has changed.

import { existsSync, openSync, readdirSync, readFileSync, realpathSync, statSync } from 'node:fs';
import { registerHooks } from 'node:module';
import { dirname, join } from 'node:path';
import { pathToFileURL } from 'node:url';
import { attempt } from '@reknit/base';
import { say } from '@reknit/base/codes';
import type { Problem } from '@reknit/health';
import { nodePath } from '@reknit/runtime/node';

function loadFrom(held: ReadonlyMap<string, number>): void {
  registerHooks({
    resolve(specifier, context, next) {
      const { parentURL } = context;
      const url = specifier.startsWith('./') && parentURL !== undefined ? new URL(specifier, parentURL).href : specifier;
      return held.has(url) ? { url, shortCircuit: true } : next(specifier, context);
    },
    load: (url, context, next) =>
      held.has(url)
        ? { format: 'module', source: readFileSync(`/proc/self/fd/${held.get(url)}`), shortCircuit: true }
        : next(url, context),
  });
}

export class Installation {
  readonly #main: string;
  /** The script names the other modules by their hashes, so it changes with any of them. */
  readonly #script: string;
  readonly #descriptors: Map<string, number> = new Map();
  #isRedirected = false;
  /** The file's identity when it last held that script. */
  #stamp: string | undefined;

  /** @param main the script of the command */
  constructor(main: string) {
    this.#main = realpathSync(main);
    this.#script = readFileSync(this.#main, 'utf8');
    const home = dirname(this.#main);
    for (const name of attempt(() => readdirSync(home)) ?? [])
      if (name.endsWith('.js'))
        attempt(() => this.#descriptors.set(pathToFileURL(join(home, name)).href, openSync(join(home, name), 'r')));
  }

  /** Looks at the files now, and turns to the held modules if they have changed. */
  check(): readonly Problem[] {
    const change = this.#changeOfPackage();
    if (change !== undefined && !this.#isRedirected) {
      this.#isRedirected = true;
      attempt(() => loadFrom(this.#descriptors));
    }
    const causes = [change, existsSync(nodePath()) ? undefined : `its Node.js, ${nodePath()}, was removed`].filter(Boolean);
    if (causes.length === 0) return [];
    return [
      {
        ...say('agent.installation-changed', { changes: causes.join(', and '), pid: process.pid }),
        next: 'reknit upgrade',
      },
    ];
  }

  #changeOfPackage(): string | undefined {
    const stats = attempt(() => statSync(this.#main));
    if (stats === undefined) return `${this.#main} was removed, so nothing could replace a dead agent`;
    const stamp = `${stats.ino} ${stats.size} ${stats.ctimeMs}`;
    if (stamp === this.#stamp) return undefined;
    const script = attempt(() => readFileSync(this.#main, 'utf8'));
    if (script === this.#script) this.#stamp = stamp;
    return script === undefined || script === this.#script
      ? undefined
      : `another version of Reknit was installed in ${dirname(this.#main)} since its start`;
  }
}
