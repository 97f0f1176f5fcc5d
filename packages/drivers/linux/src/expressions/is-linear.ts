// Checks whether a regular expression needs linear time for every text. V8 has an engine that promises it, for
// expressions without look-around, back-references and large counts such as `{20}`.

import { setFlagsFromString } from 'node:v8';
import { attempt } from '@reknit/base';

export function isLinear(pattern: string): boolean {
  // With this option the flag `l` selects that engine, which refuses what it cannot handle.
  setFlagsFromString('--enable-experimental-regexp-engine');
  return attempt(() => new RegExp(pattern, 'l')) !== undefined;
}
