// `stop:` and `reload:`.

import * as v from 'valibot';
import { type DeclaredCommand, hook } from './commands.js';
import { duration, oneOf } from './scalars.js';
import { convert, either, field, map, named, type Output, type Schema, shorthand } from './schema.js';

/** `TERM` is `SIGTERM`, as for kill(1). */
const signalOf = <const Signal extends string>(signals: readonly Signal[]): Schema<Signal> =>
  oneOf(signals, Object.fromEntries(signals.map((signal) => [signal.slice('SIG'.length), signal])));

const stopSignal = named('signal', signalOf(['SIGTERM', 'SIGINT', 'SIGHUP', 'SIGQUIT', 'SIGUSR1', 'SIGUSR2']));

export type StopSignal = Output<typeof stopSignal>;
export type ReloadSignal = StopSignal | 'SIGWINCH';

export const stop = shorthand(
  'signal',
  stopSignal,
  map('a map', {
    signal: field(stopSignal, 'The signal that asks it to exit.', { default: 'SIGTERM' }),
    grace: field(duration({ minMs: 0 }), 'The time from the signal to SIGKILL. The default is 10s.', { as: 'graceMs' }),
    target: field(
      oneOf(['group', 'main']),
      'Which processes get the signal: the process group, which is the default, or the main process alone.',
    ),
  }),
);

const RELOAD_SIGNALS: readonly ReloadSignal[] = ['SIGHUP', 'SIGUSR1', 'SIGUSR2', 'SIGWINCH', 'SIGINT', 'SIGQUIT', 'SIGTERM'];

const reloadSignalNamed = (text = ''): ReloadSignal | undefined =>
  RELOAD_SIGNALS.find((signal) => signal === text.toUpperCase() || signal === `SIG${text.toUpperCase()}`);

const reloadSignal: Schema<ReloadSignal> = {
  expected: `a signal (${RELOAD_SIGNALS.join(', ')}) or a command`,
  shape: signalOf(RELOAD_SIGNALS).shape,
  stored: signalOf(RELOAD_SIGNALS).stored,
  read: (given) => (given.isPresent ? (reloadSignalNamed(given.source) ?? given.wrong(reloadSignal.expected)) : undefined),
};

const bySignal = map('a map', { signal: field(reloadSignal, 'The signal for its main process.', { required: true }) });

type Reload = Output<typeof bySignal> | DeclaredCommand;

export const reload: Schema<Reload> = {
  ...either<Reload>({ other: hook, map: bySignal }),
  stored: v.lazy((input) => ('signal' in Object(input) ? bySignal : hook).stored!),
  read(given, scope) {
    if (given.has('signal')) return bySignal.read(given, scope);
    const text = given.source ?? '';
    if (/^(?:true|false|yes|no|on|off)$/i.test(text)) return given.wrong('a signal such as SIGHUP, or a command');
    // A number or one word in capitals is meant as a signal, even if it is none that can be used.
    const isSignal = reloadSignalNamed(text) !== undefined || /^[A-Z\d]+$/.test(text);
    return (isSignal ? convert(reloadSignal, (signal) => ({ signal })) : hook).read(given, scope);
  },
};
