// Causes in disks, mounts and the files on them.

import { shellWord } from '@reknit/base';
import { formatBytes } from '../../../model/format.js';
import {
  anyOf,
  blameProcess,
  type CauseEntry,
  confirmedIf,
  describeProcess,
  type Finding,
  isCurrent,
  isFatal,
  isNearLimit,
  isSilent,
  pathsOf,
  says,
  system,
} from '../cause-entry.js';
import type { CauseFacts, DiskFacts, LoggedError, PathFacts } from '../facts.js';
import { PARSING } from './deployment.js';

/** File systems refuse writes a little before the last block is used. */
export const isFull = ({ bytes, state }: DiskFacts): boolean =>
  state === 'writable' && bytes !== undefined && bytes.limit - bytes.used <= Math.min(bytes.limit / 50, 16 * 2 ** 20);

const lacksInodes = ({ inodes, state }: DiskFacts): boolean =>
  state === 'writable' && inodes !== undefined && inodes.limit - inodes.used <= 2;

/** Finds the disk that an error is about. A bare file name may be relative to any directory, so it excludes no disk. */
function diskOf(
  error: LoggedError,
  facts: CauseFacts,
  test: (disk: DiskFacts) => boolean,
): [DiskFacts, Finding['support']] | undefined {
  const paths = pathsOf(error, facts);
  const disks = facts.disks.filter(test);
  for (const { mount, isOwn } of paths) {
    const disk = disks.find((each) => each.mount === mount);
    if (disk !== undefined) return [disk, confirmedIf(isOwn)];
  }
  const [disk] = disks;
  if (disk === undefined) return undefined;
  return [disk, confirmedIf(disk.use !== 'named' && !paths.some(({ named }) => named.startsWith('/')))];
}

/** A program may not say that its disk is full, for example because its log lies there. */
const suspectDisks = (facts: CauseFacts): readonly DiskFacts[] =>
  isSilent(facts) ? [] : facts.disks.filter(({ use, wasFull }) => use === 'own' && !wasFull);

const NO_SPACE =
  /\bENOSPC\b(?!.{0,40}watchers)|no space left|disk (?:is )?full|not enough (?:disk )?space|\bEDQUOT\b|disk quota exceeded|SQLITE_FULL/i;

function fullDisk({ mount, bytes, largestOpen: file }: DiskFacts, support: Finding['support']): Finding {
  const isDeleted = file?.path.endsWith(' (deleted)') === true;
  return {
    summary: `the disk of ${mount} is ${support === 'confirmed' ? 'full' : 'full or nearly so'}: no space is left`,
    support,
    ...(isDeleted && (file.isOwn ? { location: 'process' } : { blamed: blameProcess(file.holder) })),
    evidence: [
      bytes && system(`${formatBytes(bytes.limit - bytes.used)} of ${formatBytes(bytes.limit)} are free`),
      file && system(`${describeProcess(file.holder)} holds ${file.path} open, ${formatBytes(file.bytes)}`),
    ],
    nextStep:
      isDeleted && support === 'confirmed'
        ? `restart ${describeProcess(file.holder)} to release the deleted file, or free other space on ${mount}`
        : `free space on ${mount}; to see what uses it, run  du -xh -d 2 ${shellWord(mount)}`,
  };
}

export const diskFull: CauseEntry = {
  name: 'disk-full',
  location: 'host',
  meaning: 'A disk to which the program writes has no space, or its quota is used up.',
  confirmedBy: 'that file system has no free blocks',
  nextStep: 'free space, or enlarge the disk or the quota',
  clue: NO_SPACE,
  fromError(error, facts) {
    if (says(error, /EDQUOT|quota/i)) return { summary: 'its disk quota is used up', support: 'said' };
    const found = diskOf(error, facts, isFull);
    if (found !== undefined) return fullDisk(...found);
    // A program may remove the file that did not fit.
    const [tight] = diskOf(error, facts, ({ bytes, state }) => state === 'writable' && isNearLimit(bytes)) ?? [];
    if (tight !== undefined) return fullDisk(tight, 'guessed');
    return isFatal(error, facts) ? { summary: 'a disk had no space for what it wrote', support: 'guessed' } : undefined;
  },
  fromState(facts) {
    const disk = suspectDisks(facts).find(isFull);
    return disk && fullDisk(disk, 'guessed');
  },
};

const withoutInodes = ({ mount, inodes }: DiskFacts, support: Finding['support']): Finding => ({
  summary: `the disk of ${mount} has no free inodes`,
  support,
  evidence: [inodes && system(`${inodes.used} of ${inodes.limit} inodes are used`)],
  nextStep: `find out what makes so many files; to count them, run  du -x --inodes -d 2 ${shellWord(mount)}`,
});

export const inodesExhausted: CauseEntry = {
  name: 'inodes-exhausted',
  location: 'host',
  meaning: 'A disk has free bytes, but too many files.',
  confirmedBy: 'that file system has no free inodes',
  nextStep: 'find out what makes so many files, such as old sessions;  du --inodes  counts them',
  clue: NO_SPACE,
  fromError(error, facts) {
    const found = diskOf(error, facts, lacksInodes);
    return found && withoutInodes(...found);
  },
  fromState(facts) {
    const disk = suspectDisks(facts).find(lacksInodes);
    return disk && withoutInodes(disk, 'guessed');
  },
};

export const readOnlyMount: CauseEntry = {
  name: 'read-only-mount',
  location: 'host',
  meaning: 'The program writes to a file system that is mounted read-only.',
  confirmedBy: 'the mount has the flag `ro`',
  nextStep: 'look for disk errors with  dmesg  before you mount it read-write again',
  clue: /\bEROFS\b|read-?only file ?system|readonly database/i,
  fromError(error, facts) {
    const found = diskOf(error, facts, ({ state }) => state === 'read-only');
    if (found === undefined) return undefined;
    const [{ mount }, support] = found;
    return { summary: `${mount} is mounted read-only`, support, evidence: [system(`the mount ${mount} has the flag ro`)] };
  },
};

export const mountLost: CauseEntry = {
  name: 'mount-lost',
  location: 'host',
  meaning: 'A file system that the program uses was unmounted, does not answer, or reports I/O errors.',
  confirmedBy: 'the mount of a path in a new error has disappeared',
  nextStep: 'check the device or the file server (dmesg, findmnt), and mount it again',
  clue: /\bE(?:IO|STALE)\b|input\/output error|disk i\/o error|stale (?:NFS )?file handle|structure needs cleaning/i,
  fromError: (error, facts) => ({
    summary: `the disk of ${pathsOf(error, facts)[0]?.path ?? 'one of its files'} reports I/O errors`,
    support: 'said',
  }),
  fromState(facts) {
    const disk = facts.disks.find(({ state, use }) => use !== 'named' && (state === 'unmounted' || state === 'unresponsive'));
    const waiting = isSilent(facts) ? facts.process?.waits.disk : undefined;
    const evidence = [waiting === undefined ? undefined : system(`${waiting} of its threads are in uninterruptible sleep`)];
    if (disk === undefined)
      return waiting === undefined
        ? undefined
        : { summary: 'it waits for a disk that is slow or frozen', support: 'observed', evidence };
    if (disk.state === 'unresponsive')
      return { summary: `the mount ${disk.mount} does not answer`, support: 'observed', evidence };
    const isMissed = facts.paths.some(({ path }) => `${path}/`.startsWith(`${disk.mount}/`));
    return {
      summary: `${disk.mount} is no longer mounted`,
      support: isMissed ? 'confirmed' : 'guessed',
      evidence: [system(`${disk.mount} was a mount point while it was healthy`)],
    };
  },
};

export const permissionDenied: CauseEntry = {
  name: 'permission-denied',
  location: 'deployment',
  meaning: "The program's user may not use a file, a directory or a port.",
  confirmedBy: 'the mode of one of its own paths keeps its user out, and that is new or keeps it from starting',
  nextStep: 'give its user access, or declare another  user:',
  clue: /\bE(?:ACCES|PERM)\b|permission denied(?! for )|operation not permitted|AccessDeniedException|is not (?:executable|writable|readable)|may not execute|readonly database|(?:invalid|wrong|bad) (?:permissions|ownership)/i,
  fromError(error, facts) {
    const paths = pathsOf(error, facts);
    if (paths.length === 0 && says(error, /\b(?:bind|listen)/i))
      return {
        summary: 'it has no permission to listen on its port',
        support: 'said',
        nextStep: 'use a port above 1023, or grant CAP_NET_BIND_SERVICE',
      };
    const closed = paths.find(({ denied }) => denied !== undefined);
    const isCertain = isFatal(error, facts);
    if (closed?.denied === undefined) {
      if (paths.length > 0 && !isCertain && !paths.some(({ isOwn }) => isOwn)) return undefined;
      const summary = `it has no permission for ${paths[0]?.path ?? 'something that it needs'}`;
      return { summary, support: paths.length === 0 || isCertain ? 'said' : 'guessed' };
    }
    const { path, to, user, owner, mode, changedAt } = closed.denied;
    const isNew = isCertain || facts.state === 'starting' || changedAt >= facts.since;
    if (!closed.isOwn && !isNew) return undefined;
    // Many files are meant to be only read, so that mode proves something only while the error recurs.
    const support =
      isNew && (closed.isOwn || isCertain) ? confirmedIf(closed.isOwn && (to !== 'write' || isCurrent(error, facts))) : 'guessed';
    return {
      summary: `it has no permission to ${to} ${path}`,
      support,
      evidence: [system(`${path} has mode ${mode} and belongs to uid ${owner}; the program runs as uid ${user}`)],
      nextStep:
        support === 'confirmed'
          ? `let uid ${user} ${to} ${path}, with chown or chmod`
          : `check whether uid ${user} should be able to ${to} it; to see the modes, run  namei -l ${shellWord(path)}`,
    };
  },
};

const LOCK_CLUE = anyOf(
  /already (?:running|locked|started)|another (?:\w+ )?(?:instance|process|server|copy)|\b(?:pid|lock).?file|\.(?:pid|lock|lck)\b/,
  /(?:acquire|obtain|get|take) (?:\w+ ){0,2}lock|(?:cannot|could not|unable to|failed to) lock|is locked|SQLITE_BUSY|FileLockException/,
);
const OTHER_FILE_ERROR = /no such file|ENOENT|denied|EACCES|read-only|no space/i;

const lookAt = (path: string): string => `find out which process uses it, with  fuser -v ${shellWord(path)}`;

const heldByUnknown = (path: string): Finding => ({
  summary: `${path} is locked, probably by another process`,
  support: 'said',
  evidence: [system('/proc/locks lists a lock on it')],
  nextStep: lookAt(path),
});

export const lockHeld: CauseEntry = {
  name: 'lock-held',
  location: 'host',
  meaning: 'Another process holds a file lock that the program needs.',
  confirmedBy:
    'the kernel lists the program as waiting for that lock, or it exits because of a file that a running process holds',
  nextStep: 'find out what the other process does;  lslocks  lists the locks',
  clue: LOCK_CLUE,
  fromError(error, facts) {
    const named = pathsOf(error, facts);
    // Other programs keep their pid files in the same directory.
    const isAboutPid = says(error, /pid|running|another/i);
    const isDatabase = says(error, /database|SQLITE/i);
    const unnamed = facts.paths.filter(({ path }) =>
      path.endsWith('.pid') ? isAboutPid : !(isDatabase && /lo?ck$/i.test(path)),
    );
    const { path, holder, isOwn } = (named.length > 0 ? named : unnamed).find((each) => each.holder !== undefined) ?? {};
    const locked = named.find(({ isInUse }) => isInUse);
    if (holder === undefined && locked !== undefined) return heldByUnknown(locked.path);
    if (holder === undefined)
      return says(error, /database is locked|SQLITE_BUSY/i)
        ? { summary: 'its database file is locked', support: 'said' }
        : undefined;
    const support = confirmedIf(isOwn && named.length > 0 && isFatal(error, facts));
    return { summary: `${describeProcess(holder)} holds the lock on ${path}`, support, blamed: blameProcess(holder) };
  },
  fromState(facts) {
    if (facts.process?.awaitedLock === undefined) return undefined;
    const { path, holder } = facts.process.awaitedLock;
    return {
      summary: `it waits for the lock on ${path}, which ${describeProcess(holder)} holds`,
      support: isSilent(facts) || facts.state === 'starting' ? 'confirmed' : 'guessed',
      blamed: blameProcess(holder),
      evidence: [system('/proc/locks lists it as blocked')],
    };
  },
};

const LOCK_NAME = /[/._-](?:pid|lock|lck)(?:file)?$|\/pids?\/[^/]+$/i;
/** A package manager's list of versions is a lock file too, but no error about it has these words. */
const IN_THE_WAY = /exist(?<!not exist)|already|another|running|stale|\b(?:is locked|held|found|present|acquire|obtain)\b/i;
/** The kernel has refused the lock, so somebody holds it, even if that is hidden from the agent. */
const CONTENDED = /temporarily unavailable|EAGAIN|would ?block/i;
/** A database removes its own pid file when that is safe. Its children may still write. */
const OF_DATABASE = /\/(?:postmaster\.pid|mongod\.lock)$/;

function leftOver({ path, deadPid, isOwn }: PathFacts, hasEndedIt: boolean): Finding {
  const evidence = [
    system(
      deadPid === undefined ? 'it exists, and no process is seen to use it' : `it names pid ${deadPid}, which does not exist`,
    ),
  ];
  if (deadPid === undefined || !hasEndedIt || !isOwn || OF_DATABASE.test(path))
    return {
      summary: `${path} keeps it from starting, and may be a stale lock or socket of an earlier process`,
      support: 'said',
      evidence,
      nextStep: lookAt(path),
    };
  return {
    summary: `the stale lock file ${path} keeps it from starting`,
    support: 'confirmed',
    evidence,
    nextStep: `make sure that no copy runs in a container or on another host, then run  rm ${shellWord(path)}`,
  };
}

export const staleLockFile: CauseEntry = {
  name: 'stale-lock-file',
  location: 'host',
  meaning: 'A pid file, lock file or socket of an earlier process keeps the program from starting.',
  confirmedBy: 'it exits because of its own pid file, which is not locked and names a process that does not exist',
  nextStep: 'find out whether a process still uses the file, with  fuser -v',
  clue: anyOf(LOCK_CLUE, /EADDRINUSE|already in use|EEXIST|file ?(?:already ?)?exists/),
  fromError(error, facts) {
    if (says(error, OTHER_FILE_ERROR) || (facts.state !== 'exited' && facts.state !== 'starting')) return undefined;
    const named = pathsOf(error, facts);
    const isSocket = says(error, /EADDRINUSE|already in use/i);
    if ((isSocket && facts.takenPorts.length > 0) || says(error, CONTENDED)) return undefined;
    const file = (named.length > 0 ? named : facts.paths)
      .filter(({ exists, holder, isInUse, holdsData }) => exists && holder === undefined && !isInUse && !holdsData)
      .find(({ path, deadPid }) =>
        isSocket ? /sock[^/]*$/.test(path) : LOCK_NAME.test(path) && (deadPid !== undefined || says(error, IN_THE_WAY)),
      );
    return file && leftOver(file, named.length > 0 && isFatal(error, facts));
  },
};

const DAMAGE = anyOf(
  /corrupt|image is malformed|file is not a database|(?:checksum|crc) (?:mismatch|error|failed)|(?:wrong|bad|invalid|incorrect) (?:\w+ )?(?:checksum|magic)/,
  /bad file format|wrong signature|short read|unexpected (?:EOF|end of file) reading|can't handle \w+ format|files are incompatible|Unpickling|ZipException|BadZipFile/,
);
const DATA_FILE = /\/(?:data|state|var|db|cache)(?:\/(?!config|settings)[^/]+)?\.(?:json|xml|ya?ml)$/;

export const corruptData: CauseEntry = {
  name: 'corrupt-data',
  location: 'deployment',
  meaning: 'A data file is damaged, or has a format that this version cannot read.',
  nextStep: "keep a copy of the file, and check it with the program's own tool before you repair or restore anything",
  clue: anyOf(DAMAGE, PARSING),
  fromError(error, facts) {
    if (!says(error, DAMAGE)) {
      // A parser does not say whether it read data or settings, but the files that were written last do.
      const isOfData = facts.failedAtStart && facts.changes.length > 0 && facts.changes.every(({ what }) => DATA_FILE.test(what));
      return isOfData
        ? { summary: `it cannot parse its data, probably in ${facts.changes[0]?.what}`, support: 'said' }
        : undefined;
    }
    if (says(error, /malloc|free\(\)|double free|double-linked/)) return undefined;
    return {
      summary: `${pathsOf(error, facts).find(({ exists }) => exists)?.path ?? 'one of its data files'} is corrupt`,
      support: 'said',
    };
  },
};
