/** Copies borrowed bytes. `slice` would not do: the bytes may be a Node Buffer, whose `slice` is another view of the same memory. */
export const copyOf = (bytes: Uint8Array): Uint8Array => new Uint8Array(bytes);
