// The paths and addresses that an instance's declaration names. Unlike those in its log, they come from the operator.

import { resolve } from 'node:path';
import { addressesIn, canonicalAddress } from '@reknit/recovery/causes';
import { guardedFs as fs } from '../files/guarded-fs.js';
import type { Declaration } from '../process/managed-instance.js';
import type { Variable } from '../process/secrets.js';
import { isKernelPath, type Mount, onMountOf } from './mounts.js';

const PATHS_MAX = 32;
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

export function declaredAddresses({ instance }: Declaration, variables: readonly Variable[]): readonly string[] {
  return [...instance.args, ...variables.map(([, value]) => value)]
    .map((word) => word.slice(0, WORD_CHARACTERS_MAX))
    .flatMap((word) => (/^[a-z][\w.-]*:\d{2,5}$/.test(word) ? [canonicalAddress(word)] : addressesIn({ lines: [word] })));
}

/** Returns those of the addresses that stand in a configuration file which the declaration names. */
export async function configuredAmong(
  addresses: readonly string[],
  declaration: Declaration,
  mounts: readonly Mount[],
): Promise<readonly string[]> {
  if (addresses.length === 0) return [];
  const files = declaredPaths(declaration).filter(
    (path) => declaration.component.config.includes(path) || /\.(?:conf|cfg|ini|toml|ya?ml|properties)$/.test(path),
  );
  const read = async (path: string): Promise<string> =>
    (await fs.promises.stat(path)).size > CONFIG_BYTES_MAX ? '' : fs.promises.readFile(path, 'utf8');
  const texts = await Promise.all(files.map((path) => onMountOf(path, mounts, () => read(path))));
  const words = texts
    .join('\n')
    .replace(/#.*/g, '')
    .split(/[^\w.:[\]-]+/)
    .map(canonicalAddress);
  return addresses.filter((address) => words.includes(address));
}
