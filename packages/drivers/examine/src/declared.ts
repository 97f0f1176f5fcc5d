// The paths and addresses that an instance's declaration names. Unlike those in its log, they come from the operator.

import { createHash } from 'node:crypto';
import { basename, dirname, resolve } from 'node:path';
import { addressesIn, type CauseFacts, canonicalAddress, socketsIn } from '@reknit/diagnosis/causes';
import type { Variable } from '@reknit/launch';
import { isBelow, isKernelPath, type Mount, onMountOf } from '@reknit/linux';
import { guardedFs as fs } from '@reknit/linux/guarded-fs';
import type { ExaminedInstance } from './examined-instance.js';

type Declaration = Pick<ExaminedInstance, 'component' | 'instance'>;

const PATHS_MAX = 32;
const ADDRESSES_MAX = 64;
const VARIABLES_MAX = 100;
const WORD_CHARACTERS_MAX = 1000;
const CONFIG_BYTES_MAX: number = 128 * 1024;

export function declaredPaths({ instance, component }: Declaration): readonly string[] {
  const { command, args, env, cwd, target, envFiles = [] } = instance;
  const settings = Object.values(target?.settings ?? {}).filter((value) => typeof value === 'string');
  const words = [command, ...args, ...settings, ...Object.values(env)].flatMap((word) =>
    word.slice(0, WORD_CHARACTERS_MAX).split(/[\s=]/),
  );
  const paths = words.filter((word) => /^[\w./@-]+$/.test(word) && /\/|\.[a-z]+$/.test(word));
  const all = [...component.config, ...envFiles, ...paths].map((path) => resolve(cwd, path));
  return [...new Set(all)].filter((path) => path !== '/' && !isKernelPath(path)).slice(0, PATHS_MAX);
}

export const addressesInValues = (values: readonly string[]): readonly string[] =>
  values
    .map((word) => word.slice(0, WORD_CHARACTERS_MAX))
    .flatMap((word) => (/^[a-z][\w.-]*:\d{2,5}$/.test(word) ? [canonicalAddress(word)] : addressesIn({ lines: [word] })));

export const declaredAddresses = ({ instance }: Declaration, variables: readonly Variable[]): readonly string[] =>
  addressesInValues([...instance.args, ...variables.map(([, value]) => value)]);

export const CONFIG_FILE: RegExp = /\.(?:conf|cfg|ini|toml|ya?ml|properties)$/;
export const SCRIPT_FILE: RegExp = /\.(?:[cm]?js|py|rb|php|sh|json)$/;
const INCLUDE = /^[ \t]{0,40}%?include\w{0,10}[ \t]{1,8}["']?([\w./*-]{1,300})|[;{] {0,8}include ([\w./*-]{1,300})/gim;

/** Python's servers and workers name their script as a module: `shop.wsgi:application`, `-m worker` or `-A tasks`. */
function modulesOf({ instance: { args, cwd } }: Declaration): readonly string[] {
  const words = args.flatMap((word) => word.slice(0, WORD_CHARACTERS_MAX).split(/\s+/));
  return words.flatMap((word, at) => {
    const [, module, attribute] = /^([a-z_]\w{0,60}(?:\.\w{1,60}){0,5})(:[a-z_][\w()]{0,60})?$/i.exec(word) ?? [];
    const isModule = attribute !== undefined || /^(?:-m|-A|--app)$/.test(words[at - 1] ?? '');
    return module !== undefined && isModule ? resolve(cwd, `${module.replaceAll('.', '/')}.py`) : [];
  });
}

/** Reads the settings and scripts that the declaration names, and what the settings include, such as an upstream file. */
export async function readDeclaredFiles(
  declaration: Declaration,
  mounts: readonly Mount[],
): Promise<ReadonlyMap<string, string>> {
  const { config } = declaration.component;
  const named = [...declaredPaths(declaration), ...modulesOf(declaration)].slice(0, PATHS_MAX);
  const paths = new Set(named.filter((path) => config.includes(path) || CONFIG_FILE.test(path) || SCRIPT_FILE.test(path)));
  const texts = new Map<string, string>();
  for (const path of paths) {
    const text = await onMountOf(path, mounts, async (at) =>
      (await fs.promises.stat(at)).size > CONFIG_BYTES_MAX ? '' : fs.promises.readFile(at, 'utf8'),
    );
    if (text === undefined) continue;
    texts.set(path, text);
    const included = SCRIPT_FILE.test(path) ? [] : [...text.matchAll(INCLUDE)].slice(0, PATHS_MAX);
    const found = await Promise.all(
      included.map(([, first, second]) => expand(resolve(dirname(path), first ?? second!), mounts)),
    );
    // A program may be able to write its own settings, so they cannot send the agent to just any file.
    const allowed = found.flat().filter((each) => CONFIG_FILE.test(each) || isBelow(each, dirname(path)));
    for (const each of allowed.slice(0, Math.max(0, PATHS_MAX - paths.size))) paths.add(each);
  }
  return texts;
}

export async function expand(pattern: string, mounts: readonly Mount[]): Promise<readonly string[]> {
  const [prefix = '', suffix] = basename(pattern).split('*');
  if (suffix === undefined) return [pattern];
  const names = (await onMountOf(dirname(pattern), mounts, fs.promises.readdir)) ?? [];
  return names.filter((name) => name.startsWith(prefix) && name.endsWith(suffix)).map((name) => resolve(dirname(pattern), name));
}

/** Returns the addresses and Unix sockets in these texts. */
export function addressesInFiles(texts: Iterable<string>): readonly string[] {
  const lines = [...texts]
    .join('\n')
    .replace(/#.*/g, '')
    .split('\n')
    .map((line) => line.slice(0, WORD_CHARACTERS_MAX));
  const found = lines
    .filter((line) => /:\d\d|port|sock/.test(line))
    .flatMap((line) => [
      ...line
        .split(/[^\w.:[\]-]+/)
        .filter((word) => /^[a-z][\w.-]*:\d{2,5}$/.test(word))
        .map(canonicalAddress),
      ...addressesIn({ lines: [line] }),
      ...socketsIn({ lines: [line] }),
    ]);
  return [...new Set(found)].slice(0, ADDRESSES_MAX);
}

/** It is too short to identify a password. */
export const checksumOf = (value: string): string => createHash('sha256').update(value).digest('hex').slice(0, 3);

/** What the declaration varies by instance is left out. */
export function settingsOf(
  { instance, component, variables }: ExaminedInstance,
  files: ReadonlyMap<string, string>,
): CauseFacts['settings'] {
  if (variables === undefined || component.replication !== undefined) return undefined;
  const shared = Object.entries(variables).filter(
    ([name]) => !/^(?:PORT$|REKNIT_)/.test(name) && instance.env[name] === component.env[name],
  );
  const all = [
    ['release', basename(component.release ?? '')],
    ['command', component.command.join(' ')],
    ['env', shared.toSorted().join()],
    ['files', [...files.values()].join()],
    ...[...files].map(([path, text]) => [basename(path), text]),
    ...shared.slice(0, VARIABLES_MAX).map(([name, value]) => [`$${name}`, value]),
  ];
  return Object.fromEntries(all.map(([name, value = '']) => [name, checksumOf(value)]));
}
