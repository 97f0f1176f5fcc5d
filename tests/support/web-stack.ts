// A copy of examples/web-stack under `reknit up`, on free ports, with a client that places orders all the time.
import { execFileSync } from 'node:child_process';
import { chmodSync, cpSync, readFileSync, symlinkSync, writeFileSync } from 'node:fs';
import { setTimeout } from 'node:timers/promises';
import { fileURLToPath } from 'node:url';
import { freePortBlock } from './ports.js';
import { type Running, Workbench } from './reknit-command.js';

const inRepository = (path: string) => fileURLToPath(new URL(`../../${path}`, import.meta.url));

/** `uncounted`: the order was stored, but Redis did not count it. */
export type Answer = 'complete' | 'uncounted' | 'failed';

export class WebStack {
  readonly bench = new Workbench();
  /** The index of an answer is the id of its order. */
  readonly answers: Answer[] = [];
  up!: Running;
  #url = '';
  readonly #mounts: string[] = [];
  #ordering: Promise<void> | undefined;
  #stopped = false;

  /** @param smallDisks components that get a file system of their own, which needs root */
  async start(smallDisks: readonly string[] = []) {
    const { bench } = this;
    const port = await freePortBlock(5);
    this.#url = `http://127.0.0.1:${port}`;
    cpSync(inRepository('examples/web-stack'), bench.directory, {
      recursive: true,
      filter: (path) => !/web-stack\/(var\/\w+[/.]|\.reknit|node_modules)/.test(path),
    });
    chmodSync(bench.directory, 0o755);
    symlinkSync(inRepository('node_modules'), bench.path('node_modules'));
    for (const file of ['reknit.yaml', 'nginx.conf', 'app.json'].map((name) => bench.path(name))) {
      writeFileSync(
        file,
        readFileSync(file, 'utf8').replace(/\b781(\d)\b/g, (_, offset) => String(port + Number(offset))),
      );
    }
    for (const component of smallDisks) {
      execFileSync('mount', ['-t', 'tmpfs', '-o', 'size=96m', 'tmpfs', bench.path('var', component)]);
      this.#mounts.push(bench.path('var', component));
    }
    this.up = await bench.begin();
    this.#ordering = this.#order();
  }

  async #order() {
    while (!this.#stopped) {
      const answer = await fetch(`${this.#url}/orders/${this.answers.length}`, {
        method: 'PUT',
        // At each reload nginx closes its idle connections, and fetch does not repeat a request that meets that.
        headers: { connection: 'close' },
        signal: AbortSignal.timeout(20_000),
      })
        .then(async (response): Promise<Answer> => {
          const body = await response.text();
          if (!response.ok) return 'failed';
          return JSON.parse(body).requests === undefined ? 'uncounted' : 'complete';
        })
        .catch((): Answer => 'failed');
      this.answers.push(answer);
      await setTimeout(100);
    }
  }

  /** The acknowledged orders that the database does not hold. */
  async lostOrders() {
    const acknowledged = this.answers.flatMap((answer, id) => (answer === 'failed' ? [] : [String(id)]));
    const stored = new Set((await (await fetch(`${this.#url}/orders`)).json()) as string[]);
    return acknowledged.filter((id) => !stored.has(id));
  }

  async status(): Promise<{ instances: { name: string; state: string; pid: number }[]; openIncidents: unknown[] }> {
    return JSON.parse((await this.bench.command('status', '--json')).output);
  }

  async pids(): Promise<Record<string, number | undefined>> {
    return Object.fromEntries((await this.status()).instances.map(({ name, pid }) => [name, pid]));
  }

  async stop() {
    this.#stopped = true;
    await this.#ordering;
    return this.up?.kill('SIGINT');
  }

  async close() {
    await this.stop();
    for (const mount of this.#mounts) execFileSync('umount', ['--lazy', mount]);
    await this.bench.close();
  }
}
