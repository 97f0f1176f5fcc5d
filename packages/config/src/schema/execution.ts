// How the processes of a component are executed: `user:`, `group:`, `limits:` and `log:`.
import { LOG_DEFAULTS } from '../rules.js';
import { absolute } from './paths.js';
import { oneOf, parsed, size, template, whole } from './scalars.js';
import { field, inOrder, map, type Output, omitEmpty, refine, shorthand, withKeywords } from './schema.js';

/** Hardly a program starts with less, and `memory: 512` has lost its unit. */
const MEMORY_BYTES_MIN = 4 * 1000 * 1000;
/** The kernel's smallest quota is a hundredth of its period. */
const CPU_MIN = 0.01;
const CPU_MAX = 1024;
/** The marker descriptor of an instance is number 29. */
const FILES_MIN = 32;
/** The kernel's own maximum. */
const FILES_MAX = 1_073_741_816;
/** Node.js passes ids on as signed 32-bit numbers. */
const ID_MAX = 2 ** 31 - 1;

export const account = (expected: string) =>
  withKeywords(
    template(expected, (text) => (/^\d+$/.test(text) ? Number(text) <= ID_MAX : /^[^\s:,-][^\s:,]*$/.test(text))),
    { minimum: 0 },
  );

/** Accepts the spellings of Docker (0.5), systemd (50%) and Kubernetes (500m). */
const cpu = parsed(`from ${CPU_MIN} to ${CPU_MAX} processors; 0.5, 50% and 500m are half of one`, (text) => {
  const [, amount, unit] = /^(\d{1,9}(?:\.\d{1,9})?|\.\d{1,9})\s*(%|m)?$/.exec(text) ?? [];
  const processors = Number(amount) / (unit === '%' ? 100 : unit === 'm' ? 1000 : 1);
  return processors >= CPU_MIN && processors <= CPU_MAX ? processors : undefined;
});

export const limits = omitEmpty(
  map('a map such as { memory: 512MB, cpu: 0.5, files: 4096 }', {
    memory: field(
      size('a size of 4MB or more, such as 512MB', MEMORY_BYTES_MIN),
      'Beyond this size the kernel kills the instance. Without a cgroup the agent restarts it.',
      {
        as: 'memoryBytes',
      },
    ),
    cpu: field(withKeywords(cpu, { exclusiveMinimum: 0 }), 'The number of processors. `0.5`, `50%` and `500m` are half of one.'),
    files: field(whole(FILES_MIN, FILES_MAX), 'The limit on open files of each process.'),
  }),
);

export type Limits = Output<typeof limits>;

const MIB = 1024 * 1024;
const logFile = absolute(template('the path of a file'));

const logSettings = map('a map', {
  file: field(logFile, "The file. By default it lies in the agent's directory."),
  maxSize: field(size('a size from 1KiB to 256MiB, such as 10MB', 1024, 256 * MIB), 'A larger file is rotated.', {
    as: 'bytesMax',
    default: `${LOG_DEFAULTS.bytesMax / MIB}MiB`,
  }),
  keep: field(whole(0, 100), 'The number of rotated files that are kept. `FILE.1` is the newest.', {
    default: LOG_DEFAULTS.keep,
  }),
  output: field(oneOf(['file', 'pipe']), 'What the program writes to. By default Node.js gets the file, and most others a pipe.'),
});

export const log = refine(shorthand('file', logFile, logSettings), (settings, given) => {
  if (/^(?:off|no|none|stdout|stderr)$/i.test(given.source ?? ''))
    given.warn(`names a file called "${given.source}": write /dev/null for no log, or ./${given.source} for that file`);
  return inOrder(settings, 'bytesMax', 'keep');
});

export type OutputLog = Output<typeof log>;
