// Finds what the single machine has and the fleet would lack: data that are only in memory, and the variables of the shell or the unit that
// has started it. Each is given up only with its name after `--confirm`.
import { isDatabase } from '../cluster/store/own-store.js';
import type { Problem } from '../install/check-network.js';
import { envFilesOn, readOwnedFile } from '../install/env-files.js';
import { databasesOf } from './declaration.js';
import type { Growth } from './fleet.js';

/** A login, a terminal, systemd or Reknit sets these, and they are no settings of a program. */
const OF_A_SESSION = new RegExp(
  `^(?:${[
    '_|PATH|HOME|USER|LOGNAME|SHELL|SHLVL|PWD|OLDPWD|MAIL|HOSTNAME|MOTD_SHOWN|LANG|LANGUAGE|DEBUGINFOD_URLS|INIT_CWD',
    'TERM|COLORTERM|COLOR|COLUMNS|LINES|DISPLAY|LS_COLORS|EDITOR|VISUAL|PAGER|STY|WINDOW|PS\\d|PROMPT_COMMAND',
    'INVOCATION_ID|JOURNAL_STREAM|MANAGERPID\\w*|\\w+_DIRECTORY|MALLOC_MMAP_THRESHOLD_|NODE',
    '(?:LC_|SSH_|XDG_|DBUS_|SUDO_|TERM_|TMUX|LESS|HIST|BASH_|NVM_|npm_|SYSTEMD_|MEMORY_PRESSURE_|REKNIT_).*',
  ].join('|')})$`,
);

/** @param declarations the texts of the fleet's file and of its env files */
export const undeclaredIn = (inherited: readonly string[], declarations: readonly string[]): readonly string[] => {
  const declared = new Set(
    declarations.flatMap((text) => [...text.matchAll(/^[^#\n]*/gm)].join('\n').match(/\w+(?=["']? *[:=])/g) ?? []),
  );
  return inherited.filter((name) => !OF_A_SESSION.test(name) && !declared.has(name));
};

export async function findLosses({
  single,
  first,
  folder,
  grown,
  options: { confirm = [] },
}: Growth): Promise<readonly Problem[]> {
  const { origin } = single;
  const inMemory = origin.file.components.filter((each) => isDatabase(each) && !databasesOf(origin).includes(each));
  const envFiles = await Promise.all(envFilesOn(first.name, grown).map((path) => readOwnedFile(first, path)));
  const inherited = Object.keys((await single.readLaunch())?.env ?? {});
  const variables = undeclaredIn(inherited, [folder.text, ...envFiles.map((file) => `${file?.content ?? ''}`)]);
  const isUnconfirmed = (name: string): boolean => !confirm.includes(name);
  const [databases, lost] = [inMemory.map(({ name }) => name).filter(isUnconfirmed), variables.filter(isUnconfirmed)];
  const accept = `accept that with  --confirm ${[...confirm, ...databases, ...lost].join(',')}`;
  return [
    ...databases.map((name) => `${name} keeps its data only in memory, and would start empty; ${accept}`),
    ...(lost.length === 0
      ? []
      : [
          `its programs inherit ${lost.join(', ')}, which the fleet lacks; declare that under  env:  in ${folder.file}, or ${accept}`,
        ]),
  ].map((text) => ({ host: first.name, text }));
}
