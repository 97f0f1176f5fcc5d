// Takes the serial numbers out of an X.509 revocation list (RFC 5280, section 5.1). As in etcd, only they are compared: the file
// is trusted like any other setting. OpenSSL's own check would refuse every certificate once the list's next update is overdue.

const INTEGER = 0x02;
const SEQUENCE = 0x30;
const TIMES: ReadonlySet<number> = new Set([0x17, 0x18]);

interface DerValue {
  readonly tag: number;
  readonly content: Buffer;
}

/** Throws if the bytes are not one whole list in DER. */
export function revokedSerials(der: Buffer): bigint[] {
  const [list] = valuesIn(der);
  const [signed] = valuesIn(contentOf(list, SEQUENCE));
  const fields = valuesIn(contentOf(signed, SEQUENCE));
  const thisUpdate = fields.findIndex(({ tag }) => TIMES.has(tag));
  if (thisUpdate < 0) throw new Error('a revocation list has a date');
  // An empty list leaves the field out. The extensions that may follow have another tag.
  const entries = fields.slice(thisUpdate).find(({ tag }) => tag === SEQUENCE);
  if (entries === undefined) return [];
  return valuesIn(entries.content).map((entry) => {
    const [serial] = valuesIn(contentOf(entry, SEQUENCE));
    const bytes = contentOf(serial, INTEGER);
    return BigInt.asIntN(8 * bytes.length, BigInt(`0x${bytes.toString('hex')}`));
  });
}

function contentOf(value: DerValue | undefined, tag: number): Buffer {
  if (value?.tag !== tag) throw new Error('a DER value has an unexpected type');
  return value.content;
}

function valuesIn(bytes: Buffer): DerValue[] {
  const values: DerValue[] = [];
  for (let at = 0; at < bytes.length; ) {
    const first = bytes.readUInt8(at + 1);
    const lengthBytes = first < 0x80 ? 0 : first - 0x80;
    const start = at + 2 + lengthBytes;
    const end = start + (first < 0x80 ? first : bytes.readUIntBE(at + 2, lengthBytes));
    if (end > bytes.length) throw new Error('a DER value is incomplete');
    values.push({ tag: bytes.readUInt8(at), content: bytes.subarray(start, end) });
    at = end;
  }
  return values;
}
