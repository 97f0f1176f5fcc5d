// The digest by which the hosts of a fleet tell whether they declare a component alike. It is taken from what the file says, before
// paths are resolved and defaults filled in, so it depends neither on where the file lies nor on the version of Reknit.
//
// Surprising: it is computed with scrypt. The digest goes into the store, and a fast hash would let a reader try passwords against it.
import { scryptSync } from 'node:crypto';
import type { Fields } from './sheet.js';

const DIGEST_BYTES = 8;
/** These parameters cost 16 MiB and about 50 ms for each component, and so for each guess. */
const COST = { N: 2 ** 14, r: 8, p: 1 };

/** The number of instances does not count, so a component that is scaled keeps its digest. */
export function digestOf(name: string, fields: Fields): string {
  const names = fields.names.filter((each) => each !== 'instances').toSorted();
  const declaration = JSON.stringify(names.map((each) => [each, fields.get(each).plain()]));
  return scryptSync(declaration, `reknit component ${name}`, DIGEST_BYTES, COST).toString('hex');
}
