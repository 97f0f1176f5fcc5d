// Lets the processor's CRC-32C instruction compute the checksums of log, state and peer frames. Without it they are most of what a
// large value costs.
import zlib from 'node:zlib';
import { useNativeCrc32c } from '@reknit/base';

/** The types of Node.js lack this function. */
const { crc32c } = zlib as unknown as { readonly crc32c: (bytes: Uint8Array, seed: number) => number };

export const useNativeChecksum = (): void => useNativeCrc32c(crc32c);
