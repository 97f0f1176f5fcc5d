// This check finds a put that was decided twice. The linearizability checker finds it only if a client happens to see both
// copies.
import { toBinaryString } from '@reknit/base';
import type { PutRequest } from '@reknit/etcd-api';

/** The values of the register workload differ within this many bytes; the rest is padding. */
const UNIQUE_BYTES = 24;

/** Returns a function to call once for each decided put. No value may be written twice to the keys under `prefix`. */
export function appliedOnce(prefix: string, violate: (detail: string) => void): (put: PutRequest, index: number) => void {
  const indexes = new Map<string, number>();
  return ({ key, value }, index) => {
    const write = `${toBinaryString(key)} = ${toBinaryString(value.subarray(0, UNIQUE_BYTES))}`;
    if (!write.startsWith(prefix)) return;
    const first = indexes.get(write);
    if (first === undefined) indexes.set(write, index);
    else violate(`the put ${write} was decided at index ${first} and again at ${index}`);
  };
}
