// The part of each host's declaration that other hosts may know: the names of its movable instances and a digest of each.
// Commands and environment stay in the host's own file.
//
// A host that states nothing agrees with every other.
import type { HostView } from '@reknit/repair';
import type { Declaration, Movable, Place, Whereabouts } from './place.js';

/** The declarations by host. Hosts that state nothing are absent. */
export type Declarations = ReadonlyMap<string, Declaration>;

/** No instance has such a name. */
const supersededKey = (digest: string): string => `supersedes ${digest}`;

export const declarationOf = (movables: Iterable<Movable>): Declaration =>
  Object.fromEntries(
    [...movables].flatMap(({ subject, digest, supersedes = [] }) => [
      [subject, digest ?? null],
      ...supersedes.map((old) => [supersededKey(old), null]),
    ]),
  );

export const mayDeclare = (declaration: Declaration | undefined, subject: string): boolean =>
  declaration === undefined || Object.hasOwn(declaration, subject);

/** The host that runs it, or ran it last. */
export const lastHostOf = (where: Whereabouts): string => (where.kind === 'at' ? where.host : where.from);

/** A record of version 0.1 may have the digest of the previous host, so a digest counts only for the host that it names. */
export const digestOf = ({ declared, where }: Place): string | undefined =>
  declared?.host === lastHostOf(where) ? declared.digest : undefined;

export const withDigest = ({ declared: _, ...place }: Place, digest: string | undefined): Place =>
  digest === undefined ? place : { ...place, declared: { host: lastHostOf(place.where), digest } };

/** Returns undefined if this host's declaration lets it take the instance. */
export function mismatchOf(place: Place, declaration: Declaration | undefined): HostView['mismatch'] {
  if (!mayDeclare(declaration, place.subject)) return { kind: 'undeclared' };
  const [here, there] = [declaration?.[place.subject] ?? undefined, digestOf(place)];
  if (here === undefined || there === undefined || here === there || mayDeclare(declaration, supersededKey(there)))
    return undefined;
  return { kind: 'differs', from: lastHostOf(place.where) };
}
