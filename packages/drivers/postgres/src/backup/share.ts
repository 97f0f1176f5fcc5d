// An SMB share has no symbolic links, and may refuse to sync a folder. With `repo1-type=cifs` pgBackRest writes the same files without
// either. That would cost a local disk its durability, and FUSE hides what is mounted, so the folder is tried.
import type { Options } from './options.js';
import { type Job, runProgram } from './run-program.js';

/** A pattern of the shell, for the messages of both `sync` and pgBackRest. */
export const CANNOT_SYNC_FOLDERS = "*sync*'Invalid argument'* | *sync*'not supported'* | *sync*'not implemented'*";

const TRY_SYNC = `at=$0; until [ -d "$at" ]; do at=$(dirname "$at"); done
case $(sync "$at" 2>&1) in ${CANNOT_SYNC_FOLDERS}) exit 1; esac`;
/** An empty mount point lacks that folder, so nothing is written there. */
const TRY_BOTH = `${TRY_SYNC}; ln -s . "$0/backup/.link-$$" && rm "$0/backup/.link-$$"`;

const TRIALS: Readonly<Record<string, string>> = {
  'stanza-create': TRY_SYNC,
  'archive-push': TRY_SYNC,
  backup: TRY_BOTH,
  expire: TRY_BOTH,
};

/** Returns what a command needs in this folder. A child tries it, because a share may hang. */
export async function optionsForFolder(job: Job, { folder, command }: Record<'folder' | 'command', string>): Promise<Options> {
  const trial = TRIALS[command];
  return trial === undefined || (await runProgram(job, ['/bin/sh', '-c', trial, folder])).code === 0
    ? {}
    : { 'repo1-type': 'cifs' };
}
