import { FlagError } from '../../../src/member/flags/flag-values.js';
import type { Environment } from '../../../src/member/flags/given-flags.js';
import { readMemberCommand } from '../../../src/member/flags/read-settings.js';

/** Returns the settings, and each warning as `setting: reason`. */
export async function read(words: readonly string[], environment: Environment = {}) {
  const command = await readMemberCommand(words, environment);
  if (command.kind !== 'run') throw new Error(`the flags ask for ${command.kind}`);
  return { ...command.settings, warnings: command.warnings.map(({ setting, reason }) => `${setting}: ${reason}`) };
}

export async function refusal(words: readonly string[], environment: Environment = {}): Promise<string> {
  try {
    await readMemberCommand(words, environment);
  } catch (error) {
    if (error instanceof FlagError) return error.message;
    throw error;
  }
  return 'accepted';
}
