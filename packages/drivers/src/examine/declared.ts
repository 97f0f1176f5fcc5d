// The paths and addresses that an instance's declaration names. Unlike those in its log, they come from the operator.
import { resolve } from 'node:path';
import { createRedactor } from '@reknit/base';
import { addressesIn, canonicalAddress } from '@reknit/recovery/causes';
import type { Declaration } from '../process/managed-instance.js';
import { isKernelPath } from './mounts.js';

const PATHS_MAX = 32;
const WORD_CHARACTERS_MAX = 1000;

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

/** @param values those of its variables */
export function declaredAddresses({ instance }: Declaration, values: readonly string[]): readonly string[] {
  return [...instance.args, ...values]
    .map((word) => word.slice(0, WORD_CHARACTERS_MAX))
    .flatMap((word) => (/^[a-z][\w.-]*:\d{2,5}$/.test(word) ? [canonicalAddress(word)] : addressesIn({ lines: [word] })));
}

/**
 * Every value of a variable counts as secret, but a plain path or address has to be recognised in an error before it is removed.
 * This redactor leaves those in, and the full one is applied to the result.
 */
export const redactorForAnalysis = (values: readonly string[]): ((text: string) => string) =>
  createRedactor(
    values.filter(
      (value) => !/^(?:\.?\/[a-z][\w./-]*|(?:\w+:\/\/)?[\w.-]+:\d+\/?|\w+:\/\/[\w.-]+\/?|localhost|[\d.]+\.\d+)$/.test(value),
    ),
  );
