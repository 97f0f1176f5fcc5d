// Writes down each step of the supervisors from a moment on: its input, its effects, and the state that it leads to.

import type { StepTrace } from '@reknit/engine';
import { describeExit } from '@reknit/model';
import type { World } from './world.js';

/** The full texts stand in the incident. */
const TEXT_MAX = 110;

export class Transcript {
  readonly #world: World;
  readonly #since: number;
  readonly #lines: string[] = [];
  readonly #states: Map<string, string> = new Map();
  /** The last step without its numbers, so that a poll is written once. */
  #last = '';

  /** @param subject the one whose steps are written */
  constructor(world: World, subject = 'n2') {
    this.#world = world;
    this.#since = world.clock.now();
    world.onStep = (agent, trace) => (trace.subject === subject ? this.#write(agent, trace) : undefined);
  }

  remark(text: string): void {
    this.#lines.push(`# ${text}`);
  }

  get text(): string {
    return `${this.#lines.join('\n')}\n`;
  }

  #write(agent: string, { input, effects, state }: StepTrace): void {
    const isSameState = this.#states.get(agent) === state;
    if (input.kind === 'health' && effects.length === 0) return;
    this.#states.set(agent, state);
    const lines = [`${spokenInput(input)}`, ...effects.map((effect) => `    ${spokenEffect(effect)}`)];
    if (!isSameState) lines.push(`    is ${state}`);
    const shape = `${agent} ${lines.join().replace(/#\d+|\d+ ms/g, '')}`;
    if (shape === this.#last) return void (this.#lines.at(-1) === '…' || this.#lines.push('…'));
    this.#last = shape;
    const host = this.#world.options.isFleet === true ? ` on ${agent}` : '';
    this.#lines.push(`${this.#world.clock.now() - this.#since} ms${host} > ${lines.join('\n')}`);
  }
}

const short = (text: string): string => {
  const line = text.replace(/^n\d: /, '').split(' · ')[0]!;
  return line.length > TEXT_MAX ? `${line.slice(0, TEXT_MAX).trimEnd()}…` : line;
};

function spokenInput(input: StepTrace['input']): string {
  if (input.kind === 'exit') return `exit pid=${input.process.pid} ${describeExit(input.end.exit)}`;
  if (input.kind === 'health') return `health ${input.judgement.kind}`;
  if (input.kind === 'answer') return `answer #${input.id} ${spokenResult(input.result)}`;
  if (input.kind === 'progress') return `progress #${input.id} ${input.check} ${input.answer.kind}`;
  if (input.kind === 'order') return `order ${input.order.kind}`;
  return input.kind === 'leave' ? `leave ${input.how}` : input.kind;
}

function spokenResult(result: Extract<StepTrace['input'], { kind: 'answer' }>['result']): string {
  if (typeof result !== 'object') return `${result ?? 'none'}`;
  if ('verdict' in result) return result.verdict;
  if ('process' in result) return `pid=${result.process.pid}`;
  if ('ok' in result) return result.ok ? 'ok' : 'failed';
  return 'kind' in result ? result.kind : result.refusal;
}

function spokenEffect(effect: StepTrace['effects'][number]): string {
  if (effect.kind === 'journal') return `journal ${effect.entry.kind}`;
  if (effect.kind === 'publish')
    return `publish${effect.change === 'phase' ? ` [${effect.incident.phase.kind}]` : ''} ${short(effect.text)}`;
  if (effect.kind === 'tell') return `${effect.kind} ${short(effect.text)}`;
  if (effect.kind === 'respond') return `respond ${effect.response.kind}`;
  if (effect.kind !== 'command') return effect.kind;
  const { command, id, delayMs } = effect;
  const words = [
    `#${id} ${command.kind}`,
    'hook' in command && command.hook,
    command.kind === 'act' && command.run.action,
    'process' in command && `pid=${command.process.pid}`,
    'for' in command && `for=${command.for}`,
    delayMs > 0 && `in ${delayMs} ms`,
  ];
  return words.filter((word) => word !== false).join(' ');
}
