// A probe that runs a program and passes if it exits with 0. The program leads its own process group, which is ended with
// it, so that leftover children do not pile up.
import { type ChildProcess, spawn } from 'node:child_process';
import { createRedactor, type Millis, type Redactor } from '@reknit/base';
import type { ProbeAnswer, ProbeSpec } from '@reknit/diagnosis';
import type { Inherit } from '@reknit/launch';
import { envFileEntries, secretsIn } from '@reknit/launch';
import { resolveAccount, timedOut } from '@reknit/linux';

type CommandProbe = Extract<ProbeSpec, { readonly kind: 'command' }>;

/** Only the end of its output is kept, since one line of it is shown. */
const OUTPUT_BYTES_MAX = 4096;
const SHOWN_CHARACTERS_MAX = 200;
/** A local pipe is drained within this time. */
const DRAIN_MS: Millis = 50;

interface ProgramVariables {
  readonly env: Readonly<Record<string, string>>;
  readonly redact: Redactor;
}

/** Each start of a program makes new probes. They keep the env files as they were then, because the program does. */
const variablesByProbe: WeakMap<CommandProbe, ProgramVariables> = new WeakMap();

function variablesOf(probe: CommandProbe): ProgramVariables {
  const known = variablesByProbe.get(probe);
  if (known !== undefined) return known;
  const { program = { env: {} } } = probe;
  const env = { ...Object.fromEntries(envFileEntries(program)), ...program.env };
  const variables = { env, redact: createRedactor(secretsIn(env)) };
  variablesByProbe.set(probe, variables);
  return variables;
}

export function askCommand(probe: CommandProbe, timeoutMs: Millis, inherit: Inherit): Promise<ProbeAnswer> {
  const { command, args, cwd, env, runAs = {} } = probe;
  const program = variablesOf(probe);
  return new Promise((resolve) => {
    const account = resolveAccount(runAs);
    const child = spawn(command, args, {
      ...(cwd === undefined ? {} : { cwd }),
      ...account.ids,
      env: { ...program.env, ...inherit({ ...runAs, ids: account.ids }), ...account.env, ...env },
      detached: true,
      stdio: ['ignore', 'pipe', 'pipe'],
    });
    let output = Buffer.alloc(0);
    const keep = (chunk: Buffer): void => {
      output = Buffer.concat([output, chunk]).subarray(-OUTPUT_BYTES_MAX);
    };
    const settle = (answer: ProbeAnswer): void => {
      clearTimeout(timer);
      killGroup(child);
      // A grandchild may hold the other end for ever.
      child.stdout?.destroy();
      child.stderr?.destroy();
      resolve(answer);
    };
    const timer = setTimeout(() => settle(timedOut('probe.still-running', timeoutMs)), timeoutMs);
    child.stdout?.on('data', keep);
    child.stderr?.on('data', keep);
    child.on('error', (error) => settle({ outcome: 'refused', detail: `cannot be started: ${error.message}` }));
    child.once('exit', (code, signal) => {
      // It exited in time, however long its last output takes to arrive.
      clearTimeout(timer);
      const ended = (): void => {
        clearTimeout(rest);
        settle(answerOf(code, signal, lastLineOf(program.redact(output.toString()))));
      };
      // Its last output may arrive after its exit, but a grandchild that holds the pipe must not keep us waiting.
      const rest = setTimeout(ended, DRAIN_MS);
      child.once('close', ended);
    });
  });
}

function answerOf(code: number | null, signal: string | null, lastLine: string): ProbeAnswer {
  if (code === 0) return { outcome: 'good', detail: lastLine === '' ? 'exit code 0' : lastLine };
  const ended = signal === null ? `exit code ${code}` : `ended by ${signal}`;
  return { outcome: 'bad', detail: lastLine === '' ? ended : `${ended}: ${lastLine}` };
}

export function killGroup({ pid }: ChildProcess): void {
  if (pid === undefined) return;
  try {
    process.kill(-pid, 'SIGKILL');
  } catch {
    // The group is already empty.
  }
}

const lastLineOf = (output: string): string => output.trimEnd().split('\n').at(-1)!.slice(0, SHOWN_CHARACTERS_MAX);
