// An instance that keeps files on its host stays there. Its host writes that into the instance's place, so the others know it before
// that host is lost. Only `reknit resume --accept-loss`, the removal of the host or a declaration lets it go.
import { say } from '@reknit/base/codes';
import type { HostEvidence } from '@reknit/health';
import { isElsewhere, isServing, stateIn } from '@reknit/health';
import { type KeptFiles, keepsHost, sayKeptFiles } from '@reknit/model';
import type { Reason } from '@reknit/repair';
import { type Declarations, lastHostOf, mayDeclare } from './declarations.js';
import type { Movable, Place } from './place.js';

/** What this host knows of the files of its own instances. `FileWatch` documents the members. */
export interface OwnFiles {
  of(subject: string): KeptFiles | undefined;
  claim(subject: string, recorded: KeptFiles | undefined): KeptFiles | undefined;
  abandon(subject: string): KeptFiles | undefined;
}

/** Returns undefined if it keeps no files, is on its way already, or an operator has let it go. */
export const filesKeeping = ({ where, files }: Place): KeptFiles | undefined =>
  where.kind === 'at' && where.resumedBy === undefined ? files : undefined;

/** A controller of 0.7.0 does not read `files`, but leaves an instance alone that moves only when it is asked to. */
export function withFiles({ files: _, ...place }: Place, files: KeptFiles | undefined, { moves }: Movable): Place {
  return keepsHost(files) ? { ...place, moves: 'when asked', files } : { ...place, moves };
}

/** A host that is gone, or no longer declares the instance, cannot record that its files are declared as shared or disposable. */
export function mayWaiveFiles(
  place: Place,
  { needsNoFiles }: Movable,
  hosts: { hasAgent(host: string): boolean; readonly declarations: Declarations },
): boolean {
  if (needsNoFiles !== true || filesKeeping(place) === undefined) return false;
  const owner = lastHostOf(place.where);
  return !hosts.hasAgent(owner) || !mayDeclare(hosts.declarations.get(owner), place.subject);
}

export interface Keeper {
  readonly host: string;
  readonly files: KeptFiles;
  /** It has the instance now. Another keeper may only have the files of an earlier stay. */
  readonly isCurrent?: boolean;
}

/** Lists the hosts that report files of an instance without a place: it had a single host, or the store has lost the record. */
export function keepersOf(subject: string, hosts: readonly HostEvidence[]): readonly Keeper[] {
  return hosts.flatMap(({ name: host, report }) => {
    const own = report?.subjects.find((each) => each.subject === subject);
    if (own === undefined || isElsewhere(own) || !keepsHost(own.files)) return [];
    return { host, files: own.files, isCurrent: isServing(own) || stateIn(own) === 'stopped' };
  });
}

/** Returns undefined unless files keep the instance on its host, which is lost. */
export function whyStaysOnLostHost(place: Place): Reason | undefined {
  const { subject, where } = place;
  const files = filesKeeping(place);
  if (files === undefined || where.kind !== 'at') return undefined;
  const command = `reknit resume ${subject} --accept-loss`;
  const why = say('restraint.keeps-files', { host: where.host, reason: sayKeptFiles(subject, files), command });
  return { kind: 'last-copy', ...why, next: command };
}
