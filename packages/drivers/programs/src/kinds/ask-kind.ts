// Calls the probe, the verification or a repair action of a kind. A built-in kind runs in the agent, a module in its own process.
import { type Millis, ownValue } from '@reknit/base';
import type { ProbeAnswer, ProbeSpec } from '@reknit/diagnosis';
import { KINDS } from './built-in.js';
import { ModuleProcess } from './module-process.js';
import { callKind, skipped } from './run-kind.js';

const modules = new Map<string, ModuleProcess>();

export async function askKind({ call, target }: Extract<ProbeSpec, { kind: 'driver' }>, timeoutMs: Millis): Promise<ProbeAnswer> {
  if (target === undefined) return skipped('the call names no instance');
  const { driver } = target;
  const builtIn = ownValue(KINDS, driver);
  if (builtIn !== undefined) return await callKind(builtIn, { call, target, timeoutMs });
  const module = modules.getOrInsertComputed(driver, () => new ModuleProcess(driver));
  // `spawn` throws if the machine has no memory left.
  return await module.call({ call, target, timeoutMs }).catch((error: Error) => skipped(error.message));
}
