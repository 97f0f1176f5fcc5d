// `set` copies to and from shared memory byte by byte, and takes several times as long as the `memcpy` behind `fill`.

/** For fewer bytes the call into native code costs more than it saves. */
const NATIVE_BYTES_MIN = 1024;

/** Does what `into.set(bytes, at)` does. */
export function copyBytes(into: Uint8Array, bytes: Uint8Array, at: number = 0): void {
  if (bytes.length < NATIVE_BYTES_MIN) into.set(bytes, at);
  else Buffer.from(into.buffer, into.byteOffset + at, bytes.length).fill(bytes);
}
