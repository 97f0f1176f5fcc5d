// Makes the records with which a host places a new instance, and states its own declaration of one. It does no I/O.

import { type HostEvidence, isReporting, isServing, type SubjectReport } from '@reknit/health';
import type { Journal } from '@reknit/model';
import { keepsHost, recall, UNKNOWN_FILES } from '@reknit/model';
import { withDigest } from './declarations.js';
import { type Movable, ownerOf, PLACE_FORMAT, type Place, type Whereabouts } from './place.js';
import { type Keeper, keepersOf, type OwnFiles, withFiles } from './staying.js';

interface OwnHost {
  readonly host: string;
  readonly stamp: () => number;
  readonly journal: Pick<Journal, 'memory'>;
  readonly files?: OwnFiles;
  readonly fleet?: { hosts(): readonly HostEvidence[] } | undefined;
}

/**
 * An instance that runs on a host already, because it was not movable before, stays. So does one that has files on any host.
 * @param emptiest the host that the spread of its component calls for
 */
export function firstPlaceOf(
  movable: Movable,
  emptiest: string | undefined,
  { host, stamp, journal, files, fleet }: OwnHost,
): Place {
  const { subject, hosts, moves, needsNoFiles } = movable;
  const { process, filesOn = '' } = recall(journal.memory, subject);
  const own = files?.of(subject);
  const keepers: readonly Keeper[] = [
    ...(keepsHost(own) ? [{ host, files: own }] : []),
    ...keepersOf(subject, fleet?.hosts() ?? []),
    ...(hosts.includes(filesOn) ? [{ host: filesOn, files: UNKNOWN_FILES }] : []),
  ];
  const runner = process === undefined ? runnerOf(movable, fleet?.hosts() ?? []) : host;
  const fitting = keepers.filter((each) => each.host === (runner ?? each.host));
  const keeper = process !== undefined || needsNoFiles ? undefined : (fitting.find(({ isCurrent }) => isCurrent) ?? fitting[0]);
  const home = runner ?? keeper?.host ?? emptiest ?? host;
  const where: Whereabouts = { kind: 'at', host: home, since: stamp(), ...(home === host ? {} : { expected: true }) };
  return withFiles({ format: PLACE_FORMAT, subject, hosts, moves, where }, keeper?.files, movable);
}

/** Its host may get the declaration later than this one, and holds no lease for it until then. */
function runnerOf({ subject, hosts }: Movable, known: readonly HostEvidence[]): string | undefined {
  const serves = (each: SubjectReport): boolean => each.subject === subject && isServing(each);
  return known.filter(isReporting).find(({ name, report }) => hosts.includes(name) && report.subjects.some(serves))?.name;
}

/** Adds a host's declaration to the record. Only the host that runs the instance sets its endpoint, digest and files. */
export function withDeclaration(
  { moveAfterMs: _, endpoint: earlier, ...place }: Place,
  movable: Movable,
  { host, files }: OwnHost,
): Place {
  const { subject, hosts, moveAfterMs } = movable;
  const isOwn = ownerOf(place) === host;
  const endpoint = isOwn ? movable.endpoint : earlier;
  const patience = moveAfterMs === undefined ? {} : { moveAfterMs };
  const next = { ...place, hosts, ...patience, ...(endpoint === undefined ? {} : { endpoint }) };
  const kept = (isOwn ? files?.claim(subject, place.files) : undefined) ?? place.files;
  return withDigest(withFiles(next, kept, movable), isOwn ? movable.digest : undefined);
}
