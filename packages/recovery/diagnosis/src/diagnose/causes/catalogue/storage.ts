// Causes in disks, mounts and the files on them.

import { shellWord } from '@reknit/base';
import { type Message, say } from '@reknit/base/codes';
import type { CauseEvidence } from '@reknit/model';
import { formatBytes } from '@reknit/model';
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
import { hasRunOut } from '../disk-history.js';
import type { CauseFacts, Denial, DiskFacts, LoggedError, PathFacts } from '../facts.js';
import { isPlaceIn, pathsIn } from '../log/mentions.js';
import { isRelayed } from '../log/relayed.js';
import { isBug, PARSING } from './deployment.js';
import { pressureOn } from './host.js';

export const isFull = ({ bytes, state }: DiskFacts): boolean =>
  state === 'writable' && bytes !== undefined && hasRunOut('bytes', bytes);

export const lacksInodes = ({ inodes, state }: DiskFacts): boolean =>
  state === 'writable' && inodes !== undefined && hasRunOut('inodes', inodes);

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
  // A disk that is not the one in the error needs proof that it is used.
  const isElsewhere = paths.some(({ named }) => named.startsWith('/'));
  const disk = disks.find(({ isWritten }) => isWritten) ?? disks.find(() => !isElsewhere);
  if (disk === undefined) return undefined;
  // A path that does not lead there may be that of a server whose error it repeats.
  const isUsed = disk.isWritten !== false || !(disk.wasFull || paths.some(({ named }) => named.includes('/')));
  return [disk, confirmedIf(disk.use !== 'named' && !isElsewhere && isUsed)];
}

/** A program may not say that its disk is full, for example because its log lies there. */
const suspectDisks = (facts: CauseFacts): readonly DiskFacts[] =>
  isSilent(facts) ? [] : facts.disks.filter(({ use, wasFull, isWritten }) => use === 'own' && !wasFull && isWritten !== false);

/** A cause holds for as long as its disk is unchanged, even if the next process has not met it yet, and gives no other reason. */
const stillSuspect = (name: string, facts: CauseFacts): readonly DiskFacts[] =>
  facts.earlier?.name !== name || isSilent(facts) || facts.errors.some(isBug)
    ? []
    : facts.disks.filter(({ mount }) => mount === facts.earlier?.mount);

const NO_SPACE =
  /\bENOSPC\b(?!.{0,40}watchers)|no space left|disk (?:is )?full|not enough (?:disk )?space|\bEDQUOT\b|disk quota exceeded|SQLITE_FULL/i;

/** The error may be a server's, which the program repeats. So a disk that nothing ties to the program is told, but not blamed. */
export const otherFullDisksIn = ({ errors, otherFullDisks: mounts = [] }: CauseFacts): CauseEvidence | undefined =>
  mounts.length > 0 && errors.some((error) => says(error, NO_SPACE)) ? system(say('evidence.full-disks', { mounts })) : undefined;

function fullDisk(
  { mount, bytes, largest, largestOpen: file }: DiskFacts,
  support: Finding['support'],
  facts: CauseFacts,
): Finding {
  const held = facts.dependencies.find(({ relation }) => relation === 'self')?.database?.slot;
  const slot = held && bytes && held.bytes >= bytes.limit / 4 ? held : undefined;
  const isDeleted = file?.path.endsWith(' (deleted)') === true;
  return {
    summary: say(support === 'confirmed' ? 'cause.disk-full' : 'cause.disk-full.nearly', { mount }),
    support,
    ...(isDeleted && (file.isOwn ? { location: 'process' } : { blamed: blameProcess(file.holder) })),
    evidence: [
      bytes &&
        system(say('evidence.free-space', { free: formatBytes(bytes.limit - bytes.used), total: formatBytes(bytes.limit) })),
      largest && largest.path !== file?.path
        ? system(say('evidence.largest', { path: largest.path, size: formatBytes(largest.bytes) }))
        : undefined,
      slot && { source: 'database', ...say('evidence.slot', { name: slot.name, size: formatBytes(slot.bytes) }) },
      file &&
        system(
          say('evidence.open-file', { holder: describeProcess(file.holder), path: file.path, size: formatBytes(file.bytes) }),
        ),
    ],
    nextStep:
      isDeleted && support === 'confirmed'
        ? say('fix.disk-full.deleted', { holder: describeProcess(file.holder), mount })
        : say('fix.disk-full.mount', { mount, argument: shellWord(mount) }),
  };
}

export const diskFull: CauseEntry = {
  name: 'disk-full',
  precedence: 70,
  location: 'host',
  meaning: 'A disk to which the program writes has no space, or its quota is used up.',
  confirmedBy: 'that file system has no free blocks',
  clue: NO_SPACE,
  fromError(error, facts) {
    if (says(error, /EDQUOT|quota/i)) return { summary: say('cause.disk-full.quota'), support: 'said' };
    const found = diskOf(error, facts, isFull);
    if (found !== undefined) return fullDisk(...found, facts);
    // A program may remove the file that did not fit.
    const [tight] = diskOf(error, facts, ({ bytes, state }) => state === 'writable' && isNearLimit(bytes)) ?? [];
    if (tight !== undefined) return fullDisk(tight, 'guessed', facts);
    return isFatal(error, facts) ? { summary: say('cause.disk-full.unnamed'), support: 'guessed' } : undefined;
  },
  fromState(facts) {
    const still = stillSuspect('disk-full', facts).find(isFull);
    if (still !== undefined) return fullDisk(still, 'confirmed', facts);
    const disk = suspectDisks(facts).find(isFull);
    return disk && fullDisk(disk, 'guessed', facts);
  },
  texts: {
    'cause.disk-full': 'the disk of {mount} is full: no space is left',
    'cause.disk-full.nearly': 'the disk of {mount} is full or nearly so: no space is left',
    'cause.disk-full.quota': 'its disk quota is used up',
    'cause.disk-full.unnamed': 'a disk had no space for what it wrote',
    'fix.disk-full': 'free space, or enlarge the disk or the quota',
    'fix.disk-full.deleted': 'restart {holder} to release the deleted file, or free other space on {mount}',
    'fix.disk-full.mount': 'free space on {mount}; to see what uses it, run  du -xh -d 2 {argument}',
  },
};

const withoutInodes = ({ mount, inodes }: DiskFacts, support: Finding['support']): Finding => ({
  summary: say('cause.inodes-exhausted', { mount }),
  support,
  evidence: [inodes && system(say('evidence.inodes', { used: inodes.used, limit: inodes.limit }))],
  nextStep: say('fix.inodes-exhausted.mount', { mount: shellWord(mount) }),
});

export const inodesExhausted: CauseEntry = {
  name: 'inodes-exhausted',
  precedence: 80,
  location: 'host',
  meaning: 'A disk has free bytes, but too many files.',
  confirmedBy: 'that file system has no free inodes',
  clue: NO_SPACE,
  fromError(error, facts) {
    const found = diskOf(error, facts, lacksInodes);
    return found && withoutInodes(...found);
  },
  fromState(facts) {
    const still = stillSuspect('inodes-exhausted', facts).find(lacksInodes);
    if (still !== undefined) return withoutInodes(still, 'confirmed');
    const disk = suspectDisks(facts).find(lacksInodes);
    return disk && withoutInodes(disk, 'guessed');
  },
  texts: {
    'cause.inodes-exhausted': 'the disk of {mount} has no free inodes',
    'fix.inodes-exhausted': 'find out what makes so many files, such as old sessions;  du --inodes  counts them',
    'fix.inodes-exhausted.mount': 'find out what makes so many files; to count them, run  du -x --inodes -d 2 {mount}',
  },
};

const readOnly = ({ mount }: DiskFacts, support: Finding['support']): Finding => ({
  summary: say('cause.read-only-mount', { mount }),
  support,
  evidence: [system(say('evidence.read-only', { mount }))],
});

export const readOnlyMount: CauseEntry = {
  name: 'read-only-mount',
  precedence: 90,
  location: 'host',
  meaning: 'The program writes to a file system that is mounted read-only.',
  confirmedBy: 'the mount has the flag `ro`',
  clue: /\bEROFS\b|read-?only file ?system|readonly database/i,
  fromError(error, facts) {
    const found = diskOf(error, facts, ({ state }) => state === 'read-only');
    return found && readOnly(...found);
  },
  fromState(facts) {
    const still = stillSuspect('read-only-mount', facts).find(({ state }) => state === 'read-only');
    return still && readOnly(still, 'confirmed');
  },
  texts: {
    'cause.read-only-mount': '{mount} is mounted read-only',
    'fix.read-only-mount': 'look for disk errors with  dmesg  before you mount it read-write again',
  },
};

export const mountLost: CauseEntry = {
  name: 'mount-lost',
  precedence: 100,
  location: 'host',
  meaning: 'A file system that the program uses was unmounted, does not answer, or reports I/O errors.',
  confirmedBy: 'the mount of a path in a new error has disappeared',
  clue: /\bE(?:IO|STALE)\b|input\/output error|disk i\/o error|stale (?:NFS )?file handle|structure needs cleaning/i,
  fromError: (error, facts) => ({
    summary: say('cause.mount-lost.io-errors', { path: pathsOf(error, facts)[0]?.path ?? say('term.some-file') }),
    support: 'said',
  }),
  fromState(facts) {
    const disk = facts.disks.find(({ state, use }) => use !== 'named' && (state === 'unmounted' || state === 'unresponsive'));
    const waiting = isSilent(facts) ? facts.process?.waits.disk : undefined;
    const evidence = [
      waiting === undefined ? undefined : system(say('evidence.disk-sleep', { count: waiting })),
      pressureOn('io', facts),
    ];
    if (disk === undefined)
      return waiting === undefined ? undefined : { summary: say('cause.mount-lost.slow'), support: 'observed', evidence };
    if (disk.state === 'unresponsive')
      return { summary: say('cause.mount-lost.silent', { mount: disk.mount }), support: 'observed', evidence };
    const isMissed = facts.paths.some(({ path }) => `${path}/`.startsWith(`${disk.mount}/`));
    return {
      summary: say('cause.mount-lost', { mount: disk.mount }),
      support: isMissed ? 'confirmed' : 'guessed',
      evidence: [system(say('evidence.was-mounted', { mount: disk.mount }))],
    };
  },
  texts: {
    'cause.mount-lost': '{mount} is no longer mounted',
    'cause.mount-lost.io-errors': 'the disk of {path} reports I/O errors',
    'cause.mount-lost.silent': 'the mount {mount} does not answer',
    'cause.mount-lost.slow': 'it waits for a disk that is slow or frozen',
    'fix.mount-lost': 'check the device or the file server (dmesg, findmnt), and mount it again',
  },
};

/** MariaDB gives no reason with this error, so it counts only if the mode of the file explains it. */
const OPEN_FAILED = /error 'Can't open file'/i;

/** A foreign path or an access control list refutes the error, and so might a path that was not examined in time. */
function mayBeDenied(error: LoggedError, facts: CauseFacts): boolean {
  if (says(error, OPEN_FAILED)) return false;
  if (isFatal(error, facts)) return true;
  const paths = pathsOf(error, facts);
  if (facts.isPartial && paths.length < pathsIn(error).length) return false;
  return paths.length === 0 || paths.some(({ isOwn, isOpenedByList }) => isOwn && !isOpenedByList);
}

function deniedByMode(denied: Denial, { isOwn }: PathFacts, error: LoggedError, facts: CauseFacts): Finding | undefined {
  const { path, to, user, owner, mode, changedAt } = denied;
  const isCertain = isFatal(error, facts);
  const access = say(`term.${to}`);
  const isNew = isCertain || facts.state === 'starting' || changedAt >= facts.since;
  if (!isOwn && !isNew) return undefined;
  const summary = say('cause.permission-denied.mode', { access, path });
  // The mode was compared with the user of the proxy, and the application may run as another.
  if (isRelayed(error))
    return {
      summary,
      support: 'guessed',
      evidence: [system(say('evidence.mode.only', { path, mode, owner }))],
      nextStep: say('fix.permission-denied.application', { access, path: shellWord(path) }),
    };
  // Many files are meant to be only read, so that mode proves something only while the error recurs.
  const support = isNew && (isOwn || isCertain) ? confirmedIf(isOwn && (to !== 'write' || isCurrent(error, facts))) : 'guessed';
  return {
    summary,
    support,
    evidence: [system(say('evidence.mode', { path, mode, owner, user }))],
    nextStep:
      support === 'confirmed'
        ? say('fix.permission-denied.grant', { user, access, path })
        : say('fix.permission-denied.check', { user, access, path: shellWord(path) }),
  };
}

/** The login has worked, so no password helps. */
export const LACKS_PRIVILEGE: RegExp =
  /permission denied for |must be owner of |\b42501\b|insufficient.?privilege|command denied to user|\bNOPERM\b/i;

export const permissionDenied: CauseEntry = {
  name: 'permission-denied',
  precedence: 160,
  location: 'deployment',
  afterChange: 'abrupt',
  meaning: "The program's user may not use a file, a directory, a port, or an object in a database.",
  confirmedBy: 'the mode of one of its own paths keeps its user out, and that is new or keeps it from starting',
  clue: anyOf(
    /\bE(?:ACCES|PERM)\b|permission denied|operation not permitted|AccessDeniedException|is not (?:executable|writable|readable)|readonly database|(?:invalid|wrong|bad) (?:permissions|ownership)/i,
    LACKS_PRIVILEGE,
    OPEN_FAILED,
  ),
  fromError(error, facts) {
    if (says(error, LACKS_PRIVILEGE))
      return {
        summary: say('cause.permission-denied.privilege'),
        support: 'said',
        nextStep: say('fix.permission-denied.privilege'),
      };
    const paths = pathsOf(error, facts).filter(({ named }) => !isPlaceIn(error, named));
    if (paths.length === 0 && says(error, /\b(?:bind|listen)/i))
      return {
        summary: say('cause.permission-denied.port'),
        support: 'said',
        nextStep: say('fix.permission-denied.port'),
      };
    // An error may also have the path of a URL, which is closed as a file too.
    const shut = paths.filter(({ denied }) => denied !== undefined);
    const closed = shut.find(({ isOwn, denied }) => isOwn || denied!.changedAt >= facts.since) ?? shut[0];
    const isCertain = isFatal(error, facts);
    if (closed?.denied === undefined) {
      if (!mayBeDenied(error, facts)) return undefined;
      const summary = say('cause.permission-denied', { path: paths[0]?.path ?? say('term.something') });
      return { summary, support: paths.length === 0 || isCertain ? 'said' : 'guessed' };
    }
    return deniedByMode(closed.denied, closed, error, facts);
  },
  texts: {
    'cause.permission-denied': 'it has no permission for {path}',
    'cause.permission-denied.mode': 'it has no permission to {access} {path}',
    'cause.permission-denied.port': 'it has no permission to listen on its port',
    'cause.permission-denied.privilege': 'its user in the database lacks a privilege',
    'fix.permission-denied': 'give its user access, or declare another  user:',
    'fix.permission-denied.application':
      'check whether the application should be able to {access} it; to see the modes, run  namei -l {path}',
    'fix.permission-denied.check':
      'check whether uid {user} should be able to {access} it; to see the modes, run  namei -l {path}',
    'fix.permission-denied.grant': 'let uid {user} {access} {path}, with chown or chmod',
    'fix.permission-denied.port': 'use a port above 1023, or grant CAP_NET_BIND_SERVICE',
    'fix.permission-denied.privilege': 'grant that user the access that the error names',
  },
};

const LOCK_CLUE = anyOf(
  /already (?:running|locked|started)|another (?:\w+ )?(?:instance|process|server|copy)|\b(?:pid|lock).?file|\.(?:pid|lock|lck)\b/,
  /(?:acquire|obtain|get|take) (?:\w+ ){0,2}lock|(?:cannot|could not|unable to|failed to) lock|is locked|SQLITE_BUSY|FileLockException/,
);
const OTHER_FILE_ERROR = /no such file|ENOENT|denied|EACCES|read-only|no space/i;

const lookAt = (path: string): Message => say('fix.lock-held.file', { path: shellWord(path) });

const heldByUnknown = (path: string): Finding => ({
  summary: say('cause.lock-held.unknown-holder', { path }),
  support: 'said',
  evidence: [system(say('evidence.locked'))],
  nextStep: lookAt(path),
});

export const lockHeld: CauseEntry = {
  name: 'lock-held',
  precedence: 180,
  location: 'host',
  afterChange: 'abrupt',
  meaning: 'Another process holds a file lock that the program needs.',
  confirmedBy:
    'the kernel lists the program as waiting for that lock, or it exits because of a file that a running process holds',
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
        ? { summary: say('cause.lock-held.database'), support: 'said' }
        : undefined;
    const support = confirmedIf(isOwn && named.length > 0 && isFatal(error, facts));
    return { summary: say('cause.lock-held', { holder: describeProcess(holder), path }), support, blamed: blameProcess(holder) };
  },
  fromState(facts) {
    if (facts.process?.awaitedLock === undefined) return undefined;
    const { path, holder } = facts.process.awaitedLock;
    return {
      summary: say('cause.lock-held.waiting', { path, holder: describeProcess(holder) }),
      support: isSilent(facts) || facts.state === 'starting' ? 'confirmed' : 'guessed',
      blamed: blameProcess(holder),
      evidence: [system(say('evidence.blocked'))],
    };
  },
  texts: {
    'cause.lock-held': '{holder} holds the lock on {path}',
    'cause.lock-held.database': 'its database file is locked',
    'cause.lock-held.unknown-holder': '{path} is locked, probably by another process',
    'cause.lock-held.waiting': 'it waits for the lock on {path}, which {holder} holds',
    'fix.lock-held': 'find out what the other process does;  lslocks  lists the locks',
    'fix.lock-held.file': 'find out which process uses it, with  fuser -v {path}',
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
  const evidence = [system(deadPid === undefined ? say('evidence.unused-file') : say('evidence.dead-pid', { pid: deadPid }))];
  if (deadPid === undefined || !hasEndedIt || !isOwn || OF_DATABASE.test(path))
    return {
      summary: say('cause.stale-lock-file.possible', { path }),
      support: 'said',
      evidence,
      nextStep: lookAt(path),
    };
  return {
    summary: say('cause.stale-lock-file', { path }),
    support: 'confirmed',
    evidence,
    nextStep: say('fix.stale-lock-file.remove', { path: shellWord(path) }),
  };
}

export const staleLockFile: CauseEntry = {
  name: 'stale-lock-file',
  precedence: 190,
  location: 'host',
  meaning: 'A pid file, lock file or socket of an earlier process keeps the program from starting.',
  confirmedBy: 'it exits because of its own pid file, which is not locked and names a process that does not exist',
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
  texts: {
    'cause.stale-lock-file': 'the stale lock file {path} keeps it from starting',
    'cause.stale-lock-file.possible': '{path} keeps it from starting, and may be a stale lock or socket of an earlier process',
    'fix.stale-lock-file': 'find out whether a process still uses the file, with  fuser -v',
    'fix.stale-lock-file.remove': 'make sure that no copy runs in a container or on another host, then run  rm {path}',
  },
};

const DAMAGE = anyOf(
  /corrupt|image is malformed|file is not a database|(?:checksum|crc) (?:mismatch|error|failed)|(?:wrong|bad|invalid|incorrect) (?:\w+ )?(?:checksum|magic)/,
  /bad file format|wrong signature|short read|unexpected (?:EOF|end of file) reading|can't handle \w+ format|files are incompatible|Unpickling|ZipException|BadZipFile/,
);
const DATA_FILE = /\/(?:data|state|var|db|cache)(?:\/(?!config|settings)[^/]+)?\.(?:json|xml|ya?ml)$/;

export const corruptData: CauseEntry = {
  name: 'corrupt-data',
  precedence: 310,
  location: 'deployment',
  afterChange: 'abrupt',
  meaning: 'A data file is damaged, or has a format that this version cannot read.',
  clue: anyOf(DAMAGE, PARSING),
  fromError(error, facts) {
    if (!says(error, DAMAGE)) {
      // A parser does not say whether it read data or settings, but the files that were written last do.
      const isOfData = facts.failedAtStart && facts.changes.length > 0 && facts.changes.every(({ what }) => DATA_FILE.test(what));
      return isOfData
        ? { summary: say('cause.corrupt-data.unparsable', { path: facts.changes[0]?.what }), support: 'said' }
        : undefined;
    }
    if (says(error, /malloc|free\(\)|double free|double-linked/)) return undefined;
    return {
      summary: say('cause.corrupt-data', {
        path: pathsOf(error, facts).find(({ exists }) => exists)?.path ?? say('term.some-data-file'),
      }),
      support: 'said',
    };
  },
  texts: {
    'cause.corrupt-data': '{path} is corrupt',
    'cause.corrupt-data.unparsable': 'it cannot parse its data, probably in {path}',
    'fix.corrupt-data': "keep a copy of the file, and check it with the program's own tool before you repair or restore anything",
  },
};
