// The commands of a component beside its program: `hooks:`, `check:`, `reload:` and the `run` of a ladder.
import type { Millis } from '@reknit/base';
import type { DeclaredCommand, ProcessOptions, ReloadSignal } from '@reknit/drivers';
import type { Hook } from '@reknit/recovery';
import { readWords } from './probes.js';
import type { Scope } from './templates.js';
import type { Field, Fields } from './yaml-reader.js';

/** This is enough for a check or a clean-up. A repair waits for the command, so one that hangs must not hold it up for long. */
const TIMEOUT_DEFAULT_MS: Millis = 30_000;
const RELOAD_SIGNALS: readonly ReloadSignal[] = ['SIGHUP', 'SIGUSR1', 'SIGUSR2', 'SIGWINCH', 'SIGINT', 'SIGQUIT', 'SIGTERM'];

export function readCommands(fields: Fields, scope: Scope): Pick<ProcessOptions, 'hooks' | 'reload'> {
  const named = fields.get('hooks').fields('a map with beforeStart, afterStop or onIncident');
  const places: Readonly<Record<Hook, Field | undefined>> = {
    'before-start': named?.get('beforeStart'),
    'after-stop': named?.get('afterStop'),
    'on-incident': named?.get('onIncident'),
    check: fields.get('check'),
  };
  named?.close();
  const hooks = Object.entries(places).flatMap(([hook, field]) => {
    const command = field === undefined ? undefined : readCommand(field, scope);
    return command === undefined ? [] : [[hook, command] as const];
  });
  const reload = readReload(fields.get('reload'), scope);
  return { ...(hooks.length === 0 ? {} : { hooks: Object.fromEntries(hooks) }), ...(reload === undefined ? {} : { reload }) };
}

/** A command line, a list of words, or `{ run: COMMAND, timeout: 1m }`. */
export function readCommand(field: Field, scope: Scope): DeclaredCommand | undefined {
  const fields = field.isMap ? field.fields('a map') : undefined;
  const run = fields?.get('run') ?? field;
  if (fields !== undefined && !run.isPresent) run.wrong('a command, as in { run: ./repair.sh, timeout: 1m }');
  const command = readWords(run, scope);
  const timeoutMs = fields?.get('timeout').duration() ?? TIMEOUT_DEFAULT_MS;
  fields?.close();
  return command === undefined ? undefined : { command, timeoutMs };
}

function readReload(field: Field, scope: Scope): ProcessOptions['reload'] {
  const fields = field.isMap ? field.fields('a map') : undefined;
  if (fields?.has('signal')) {
    const signal = fields.get('signal');
    fields.close();
    return readSignal(signal);
  }
  const text = field.source ?? '';
  if (/^(?:true|false|yes|no|on|off)$/i.test(text)) return field.wrong('a signal such as SIGHUP, or a command');
  // A number or one word in capitals is meant as a signal, even if it is none that can be used.
  return signalNamed(text) !== undefined || /^[A-Z\d]+$/.test(text) ? readSignal(field) : readCommand(field, scope);
}

function readSignal(field: Field): { readonly signal: ReloadSignal } | undefined {
  const signal = signalNamed(field.source ?? '');
  return signal === undefined ? field.wrong(`a signal (${RELOAD_SIGNALS.join(', ')}) or a command`) : { signal };
}

const signalNamed = (text: string): ReloadSignal | undefined =>
  RELOAD_SIGNALS.find((signal) => signal === text.toUpperCase() || signal === `SIG${text.toUpperCase()}`);
