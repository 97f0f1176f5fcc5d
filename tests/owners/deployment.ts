// An agent inside a machine, whose components are units and containers.
import { expect, vi } from 'vitest';
import type { OwnerKind } from '../../packages/drivers/owners/src/owner.js';
import type { Machine } from './machine.js';
import { type Policy, READ_WORDS, WORDS } from './remote-owner.js';

export const SOON = { timeout: 60_000, interval: 500 };
export const KINDS = ['unit', 'container'] as const;

/**
 * It prints what is written into its pipe, and exits at the word `crash`, or at its start while NAME.broken exists. After SIGTERM it
 * creates NAME.asked, and lingers while NAME.slow exists.
 */
const SERVICE = `base=\${0%.sh}; echo "started with $TOKEN"; echo >>$base.starts
[ ! -e $base.broken ] || { echo "error: cannot open $base.json with $TOKEN: No such file or directory"; exit 1; }
trap 'touch $base.asked; sleep 0.2; while [ -e $base.slow ]; do sleep 0.1; done; exit 0' TERM; exec 3<>$base.pipe
${READ_WORDS}`;

export interface Condition {
  readonly id: string;
  readonly state: string;
  readonly reason: string;
}

export class Deployment {
  readonly #machine: Machine;
  readonly #directory: string;

  constructor(machine: Machine, directory: string) {
    this.#machine = machine;
    this.#directory = directory;
  }

  async create(kind: OwnerKind, name: string, restart: Policy = 'on-failure', graceS = 3): Promise<void> {
    await this.#machine.write(`/srv/${name}.sh`, SERVICE);
    await this.#machine.run(`mkfifo /srv/${name}.pipe\n${WORDS[kind].create(name, restart, graceS)}`);
  }

  async declare(components: object, more: object = {}): Promise<void> {
    const pages = [{ command: ['sh', '-c', `cat >>${this.#directory}/pages; echo >>${this.#directory}/pages`] }];
    await this.#machine.write(`${this.#directory}/reknit.yaml`, JSON.stringify({ components, pages, ...more }));
  }

  /** Returns both outputs, whatever the exit code. */
  async reknit(words: string): Promise<string> {
    return (await this.#machine.try(`cd ${this.#directory}; REKNIT_DATA=.reknit reknit ${words} 2>&1`)).stdout;
  }

  async conditions(): Promise<readonly Condition[]> {
    return JSON.parse(await this.reknit('status --json')).conditions;
  }

  async shows(name: string, wanted: Partial<Record<keyof Condition | 'rootCause', unknown>>): Promise<void> {
    const find = async (): Promise<unknown> => (await this.conditions()).find(({ id }) => id === `component/${name}`);
    await vi.waitFor(async () => expect(await find()).toMatchObject(wanted), SOON);
  }

  async pagesAbout(name: string): Promise<string> {
    return (await this.#machine.try(`grep -w ${name} ${this.#directory}/pages`)).stdout;
  }

  async tell(name: string, word: string): Promise<void> {
    await this.#machine.run(`echo ${word} >/srv/${name}.pipe`);
  }

  /** Returns a command that waits until the agent begins this restart of an instance, counted from 1. */
  untilRestart(name: string, nth = 1): string {
    const log = `${this.#directory}/.reknit/agent/agent.log`;
    return `grep -m ${nth} -F '"${name}-1: restart, attempt' <(timeout 120 tail -n +1 -f ${log} 2>&1) | sed -n ${nth}p | grep -q .`;
  }

  async agentPid(): Promise<number> {
    return JSON.parse(await this.#machine.run(`cat ${this.#directory}/.reknit/agent/agent.json`)).process.pid;
  }

  async starts(name: string): Promise<number> {
    return Number(await this.#machine.run(`wc -l </srv/${name}.starts`));
  }
}
