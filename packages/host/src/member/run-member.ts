// The command `reknit node`: it reads the flags, runs one member, and turns the outcome into an exit code.
import { printable, printableJson } from '@reknit/base';
import { createNodeDisk } from '@reknit/runtime/node';
import { changedFounders, ETCD_API_VERSION, StartError } from '@reknit/store';
import { chooseBootstrap } from './bootstrap.js';
import { FlagError } from './flags/flag-values.js';
import { readMemberCommand } from './flags/read-settings.js';
import { memberUsage } from './flags/usage.js';
import { isLaunchedByAgent, serveMember } from './serve-member.js';

/**
 * Runs a member until a signal stops it or it cannot go on, and resolves to the exit code.
 * @param release the version of the program that contains the member
 */
export async function runMember(words: readonly string[], release: string = 'unknown'): Promise<number> {
  try {
    const command = await readMemberCommand(words, process.env);
    switch (command.kind) {
      case 'help':
        console.log(memberUsage());
        return 0;
      case 'version':
        console.log(`reknit Version: ${release}\netcd Version: ${ETCD_API_VERSION}\nNode Version: ${process.version}`);
        return 0;
      case 'run':
        return await serveMember(command.settings, [...command.warnings], release);
    }
  } catch (error) {
    if (error instanceof FlagError) return refuse(words, { code: 'usage', msg: error.message }, 2);
    if (error instanceof StartError) return refuse(words, { code: error.code, msg: error.message }, 1);
    throw error;
  }
}

/** Reads the flags and the data directory as `runMember` does, and starts nothing. The environment is left out. */
export async function whyStartIsRefused(words: readonly string[]): Promise<string | undefined> {
  try {
    const command = await readMemberCommand(words, {});
    if (command.kind !== 'run') return undefined;
    const { name, dataDirectory } = command.settings;
    const source = { disk: createNodeDisk(), log: { log: () => undefined }, insistsOnToken: isLaunchedByAgent() };
    const bootstrap = chooseBootstrap(command.settings, source, []);
    return changedFounders(source.disk, { ...bootstrap, name, dataDirectory })?.message;
  } catch (error) {
    if (error instanceof FlagError || error instanceof StartError) return error.message;
    throw error;
  }
}

/**
 * The flags themselves may be unreadable, so `--json` is looked for in the raw words. A member that an agent has launched always
 * writes JSON, because the agent reads the code from its log.
 */
function refuse(words: readonly string[], refusal: { readonly code: string; readonly msg: string }, exitCode: number): number {
  const { REKNIT_LAUNCH, ETCD_JSON } = process.env;
  const asJson = REKNIT_LAUNCH !== undefined || ETCD_JSON === 'true' || words.some((word) => /^--?json(=true)?$/.test(word));
  const line = { level: 'error', ts: new Date().toISOString(), ...refusal };
  console.error(asJson ? printableJson(line) : `reknit node: ${printable(refusal.msg)}`);
  return exitCode;
}
