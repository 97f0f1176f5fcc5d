// Commands as the arguments of `reknit`, which is how versions up to 0.3.0 send and take them. Two current hosts never use this file.

import { spawn } from 'node:child_process';
import { once } from 'node:events';
import { parseJson } from '@reknit/base';
import * as v from 'valibot';
import { AgentError } from '../agent-error.js';
import type { Job, JobOptions } from './jobs.js';

export const ORIGIN = v.object({
  by: v.string(),
  /** The digest of the caller's reknit.yaml. The copy on this host must be equal. */
  digest: v.optional(v.string()),
  /** Another host is changed after this one. */
  isFollowed: v.optional(v.boolean()),
});

export type Origin = Readonly<v.InferOutput<typeof ORIGIN>>;

export interface RemoteCommand {
  readonly words: readonly string[];
  readonly origin: Origin;
  readonly onOutput: (stream: 'stdout' | 'stderr', text: string) => void;
}

/** These ask or direct the agent. Commands that start agents, or that write or restore data, are only run where they are typed. */
const SERVED: ReadonlySet<string> = new Set([
  ...['status', 'why', 'incidents', 'incident', 'logs', 'history', 'bundle', 'pages'],
  ...['apply', 'scale', 'rollback', 'restart', 'reload', 'repair', 'recreate', 'replace', 'stop', 'start'],
  ...['pause', 'resume', 'mode', 'approve', 'reject', 'ack', 'down', 'switchover'],
]);
/** These only direct the agent too. The flag comes first, where it cannot be the value of another one. */
const isForDatabase = (words: readonly string[]): boolean =>
  (words[0] === 'backup' || words[0] === 'restore') && words[words[0] === 'backup' ? 2 : 1]?.startsWith('--component=') === true;

/** Starts `reknit` for an older host, as if its command were typed here. */
export function startWithArguments(words: readonly string[], origin: Origin, { dataDir, host, reknit }: JobOptions): Job {
  if (!SERVED.has(words[0] ?? '') && !isForDatabase(words)) throw new Error('it cannot be run from another host; type it there');
  const env = { ...process.env, REKNIT_ORIGIN: JSON.stringify(origin) };
  const args = [...reknit.slice(1), ...words, `--data=${dataDir}`, `--host=${host}`];
  const child = spawn(reknit[0], args, { env, stdio: ['ignore', 'pipe', 'pipe'] });
  const ended = once(child, 'close').then(([code]) => code ?? 1);
  return { stdout: child.stdout, stderr: child.stderr, ended, kill: () => child.kill() };
}

/** Returns undefined unless this process was started in that way. */
export function originIn(environment: NodeJS.ProcessEnv): Origin | undefined {
  const origin = v.safeParse(ORIGIN, parseJson(environment.REKNIT_ORIGIN ?? ''));
  return origin.success ? origin.output : undefined;
}

type OnLine = RemoteCommand['onOutput'];
type Printed = { readonly code: number } & Readonly<Record<'stdout' | 'stderr', string>>;
type PageAction = { readonly kind: string } & Partial<{ fingerprint: string; reason: string; forMs: number }>;

/** An agent of 0.2.0 exits with this code for a flag that it does not know. Its `down` moves nothing anyway. */
const USAGE_ERROR = 2;

/** What can be asked of an older host. */
export class OlderHost {
  readonly #send: (command: RemoteCommand) => Promise<number>;
  readonly #origin: Origin;

  constructor(send: (command: RemoteCommand) => Promise<number>, origin: Origin) {
    this.#send = send;
    this.#origin = origin;
  }

  /** Sends a command line as it was typed. @returns the exit code */
  async typed(
    words: readonly string[],
    named: Record<'file' | 'component', string | undefined>,
    onLine: OnLine,
  ): Promise<number> {
    const sent = named.file === undefined ? [...words] : [...words, `--file=${named.file}`];
    if (named.component !== undefined) sent.splice(words[0] === 'backup' ? 2 : 1, 0, `--component=${named.component}`);
    return (await this.#run(sent, onLine)).code;
  }

  /** Carries out an action of the dashboard on an agent of 0.2.0. Its lines are the progress. @returns why it has failed */
  async act(
    { kind, fingerprint, reason, forMs }: PageAction,
    target: string,
    report: (line: string) => void,
  ): Promise<string | undefined> {
    const given = Object.entries({ plan: fingerprint, reason, for: forMs && `${Math.ceil(forMs / 1000)}s` });
    const flags = given.flatMap(([name, value]) => (value === undefined ? [] : `--${name}=${value}`));
    const last = { stdout: 'it has failed', stderr: '' };
    const { code } = await this.#run([kind === 'acknowledge' ? 'ack' : kind, target, ...flags], (stream, line) => {
      last[stream] = line.trim() || last[stream];
      if (stream === 'stdout') report(last.stdout);
    });
    return code === 0 ? undefined : last.stderr || last.stdout;
  }

  async bundle<Packed>(): Promise<Packed> {
    return JSON.parse(succeeded(await this.#run(['bundle'])));
  }

  /** Checks that the host may stop, and returns its part in `down --fleet`. */
  async prepareStop() {
    const down = ['down', '--no-handover'];
    const plan = await this.#run([...down, '--dry-run', '--json']);
    const isKnown = plan.code !== USAGE_ERROR;
    return {
      components: isKnown ? JSON.parse(succeeded(plan)).components : [],
      stopComponents: (names: readonly string[]) => this.#run([...down, `--only=${names.join()}`]),
      stop: () => this.#run(isKnown ? down : ['down']).then(succeeded),
    };
  }

  /** @param onLine gets only whole lines, so that those of several hosts do not mix; without it the output is returned */
  async #run(words: readonly string[], onLine?: OnLine): Promise<Printed> {
    const printed = { stdout: '', stderr: '' };
    const onOutput: OnLine = (stream, text) => {
      printed[stream] += text;
      if (onLine === undefined) return;
      const lines = printed[stream].split('\n');
      printed[stream] = lines.pop()!;
      for (const line of lines) onLine(stream, line);
    };
    return { code: await this.#send({ words, origin: this.#origin, onOutput }), ...printed };
  }
}

function succeeded({ code, stdout, stderr }: Printed): string {
  if (code !== 0) throw new AgentError('refused', stderr.trim());
  return stdout;
}
