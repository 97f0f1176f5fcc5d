// Turns the flags of `reknit run` into a component, which is read by the rules of reknit.yaml. Unlike in a file, the command is
// not a template: the shell has already expanded it, so the program gets it literally. The port is in its environment.

import { parseReknitFile } from '@reknit/host/components';
import type { ProcessComponent } from '@reknit/kinds';
import { invalidError } from '@reknit/operations/common';

export interface RunOptions {
  readonly probe?: readonly string[];
  readonly log?: readonly string[];
  readonly every?: string;
  readonly timeout?: string;
  readonly ready?: string;
  readonly name?: string;
  readonly instances?: string;
  readonly port?: string;
  readonly mode?: string;
  readonly observe?: number;
  /** The unit or container of the observed process, which is followed in its place. */
  readonly service?: { readonly kind: string; readonly name: string } | undefined;
  readonly data?: string;
  readonly json?: boolean;
}

export const NAME_DEFAULT = 'app';

/** @throws OperationError with what is wrong, flag by flag */
export function componentOf(command: readonly string[], options: RunOptions): ProcessComponent {
  const { name = NAME_DEFAULT, observe } = options;
  const read = parseReknitFile(JSON.stringify({ components: { [name]: declared(command, options) } }), process.cwd());
  if (!read.ok) {
    const what = read.problems.map(({ path, text }) => `${flagOf(path, name)} ${text}`);
    throw invalidError([...new Set(what)].join('\n  '), 'see  reknit run --help');
  }
  const [component] = read.file.components;
  if (options.service !== undefined) return component!;
  return { ...component!, ...(observe === undefined ? { rollBack: false } : { observe: { pid: observe } }) };
}

function declared(command: readonly string[], options: RunOptions): object {
  const { probe = [], log = [], every, timeout, ready, instances, port, observe, mode, service } = options;
  const pace = { ...(every === undefined ? {} : { every }), ...(timeout === undefined ? {} : { timeout }) };
  return {
    ...(service === undefined
      ? { driver: 'process', command: observe === undefined ? command.map(literal) : ['observed'] }
      : { [service.kind]: service.name }),
    ...(instances === undefined ? {} : { instances: Number(instances) }),
    ...(port === undefined ? {} : { ports: Number(port) }),
    detect: [...probe.map((each) => ({ ...probeOf(each), ...pace })), ...log.map((pattern) => ({ log: pattern }))],
    ...(ready === undefined ? {} : { verify: [probeOf(ready)] }),
    recover: { mode: observe === undefined ? (mode ?? 'active') : 'observe' },
  };
}

/** `$${` is how a template says `${`. */
const literal = (word: string): string => word.replaceAll('${', () => '$${');

/** The scheme tells the kind: `http:`, `tcp:`, `grpc:`; a bare address is asked for a connection. */
function probeOf(text: string): object {
  const scheme = /^(tcp|grpc):\/\//.exec(text);
  if (scheme !== null) return { [scheme[1]!]: text.slice(scheme[0].length).replace(/\/$/, '') };
  return /^https?:/.test(text) ? { http: text } : { tcp: text };
}

const FLAGS: readonly (readonly [RegExp, string])[] = [
  [/^\.detect\[\d+\]\.(http|tcp|grpc)/, '--probe'],
  [/^\.detect\[\d+\]\.log/, '--log'],
  [/^\.detect\[\d+\]\.every/, '--every'],
  [/^\.detect\[\d+\]\.timeout/, '--timeout'],
  [/^\.verify/, '--ready'],
  [/^\.instances/, '--instances'],
  [/^\.ports/, '--port'],
  [/^\.recover\.mode/, '--mode'],
  [/^\.command/, 'the command'],
  [/^$/, '--name'],
];

function flagOf(path: string, name: string): string {
  const below = path.slice(`components.${name}`.length);
  return FLAGS.find(([pattern]) => pattern.test(below))?.[1] ?? path;
}
