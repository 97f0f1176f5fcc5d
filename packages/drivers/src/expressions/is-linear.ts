// Checks whether a regular expression needs linear time for every text. V8 has an engine that promises it, for
// expressions without look-around, back-references and large counts such as `{20}`.
import { setFlagsFromString } from 'node:v8';

export function isLinear(pattern: string): boolean {
  // With this option the flag `l` selects that engine, which refuses what it cannot handle.
  setFlagsFromString('--enable-experimental-regexp-engine');
  try {
    new RegExp(pattern, 'l');
    return true;
  } catch {
    return false;
  }
}
