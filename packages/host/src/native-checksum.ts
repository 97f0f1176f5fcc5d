// Lets the processor's CRC-32C instruction compute the checksums of log, state and peer frames. Without it they are most of what a
// large value costs.
import { messageOf, useNativeCrc32c, utf8Encode } from '@reknit/base';

/** The checksum of the digits 1 to 9, by which the variants of CRC are told apart. */
const CHECK_VALUE = 0xe3069283;

/** Never rejects. Resolves to the cause if this platform has no working binary; checksums are then computed in JavaScript. */
export async function loadNativeChecksum(): Promise<string | undefined> {
  try {
    const { crc32c } = await import('@node-rs/crc32');
    if (crc32c(utf8Encode('56789'), crc32c(utf8Encode('1234'), 0)) !== CHECK_VALUE) return 'the binary computes wrong checksums';
    useNativeCrc32c(crc32c);
    return undefined;
  } catch (error) {
    return messageOf(error);
  }
}
