/** FNV-1a of a binary string, with its high bits folded into the low ones, by which tables choose a slot. It is no secret. */
export function hashOfKey(key: string): number {
  let hash = 0x811c_9dc5 | 0;
  for (let at = 0; at < key.length; at++) hash = Math.imul(hash ^ key.charCodeAt(at), 0x0100_0193);
  return hash ^ (hash >>> 15);
}
