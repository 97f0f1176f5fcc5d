// Takes issuers and serial numbers out of an X.509 revocation list (RFC 5280, section 5.1). As in etcd, its signature and dates are
// not checked: the file is trusted like any other setting. OpenSSL's own check would refuse every certificate once the list's next
// update is overdue.

const INTEGER = 0x02;
const OBJECT_ID = 0x06;
const UTF8_STRING = 0x0c;
const BMP_STRING = 0x1e;
const SEQUENCE = 0x30;
const DIRECTORY_NAME = 0xa4;
/** The object identifier 2.5.29.29. */
const CERTIFICATE_ISSUER = '551d1d';
const TIMES: ReadonlySet<number> = new Set([0x17, 0x18]);

interface DerValue {
  readonly tag: number;
  readonly content: Buffer;
}

/** Identifies a certificate. A serial number is unique only among those of one issuer. */
export type IssuerAndSerial = string;

/** Throws if the bytes are not one whole list in DER. */
export function revokedCertificates(der: Buffer): IssuerAndSerial[] {
  const fields = signedFieldsOf(der);
  const thisUpdate = fields.findIndex(({ tag }) => TIMES.has(tag));
  if (thisUpdate < 0) throw new Error('a revocation list has a date');
  let issuer = comparableName(fields[thisUpdate - 1]);
  // An empty list leaves the field out. The extensions that may follow have another tag.
  const entries = fields.slice(thisUpdate).find(({ tag }) => tag === SEQUENCE);
  if (entries === undefined) return [];
  return valuesIn(entries.content).map((entry) => {
    const [serial, , extensions] = fieldsOf(entry);
    issuer = otherIssuerIn(extensions) ?? issuer;
    return identify(issuer, serial);
  });
}

/** @param der a certificate that OpenSSL has parsed */
export function issuerAndSerialOf(der: Buffer): IssuerAndSerial {
  const fields = signedFieldsOf(der);
  // The version before the serial number is optional.
  const [serial, , issuer] = fields.slice(fields.findIndex(({ tag }) => tag === INTEGER));
  return identify(comparableName(issuer), serial);
}

function identify(issuer: string, serial: DerValue | undefined): IssuerAndSerial {
  const bytes = contentOf(serial, INTEGER);
  return `${BigInt.asIntN(8 * bytes.length, BigInt(`0x${bytes.toString('hex')}`))} ${issuer}`;
}

/** In an indirect list, an entry may name the issuer of itself and of those that follow (RFC 5280, section 5.3.3). */
function otherIssuerIn(extensions: DerValue | undefined): string | undefined {
  const all = extensions === undefined ? [] : fieldsOf(extensions).map(fieldsOf);
  const value = all.find(([id]) => id?.content.toString('hex') === CERTIFICATE_ISSUER)?.at(-1);
  if (value === undefined) return undefined;
  const name = fieldsOf(valuesIn(value.content)[0]).find(({ tag }) => tag === DIRECTORY_NAME);
  return comparableName(valuesIn(contentOf(name, DIRECTORY_NAME))[0]);
}

/** A list and a certificate may write one name with different string types, case and spaces (RFC 5280, section 7.1). */
function comparableName(name: DerValue | undefined): string {
  const attributes = fieldsOf(name).flatMap(({ content }) => valuesIn(content));
  return JSON.stringify(attributes.map((attribute) => fieldsOf(attribute).map(comparableText)));
}

function comparableText({ tag, content }: DerValue): string {
  if (tag === OBJECT_ID) return content.toString('hex');
  const text =
    tag === BMP_STRING
      ? Buffer.from(content).swap16().toString('utf16le')
      : content.toString(tag === UTF8_STRING ? 'utf8' : 'latin1');
  return text.toLowerCase().replace(/\s+/g, ' ').trim();
}

const signedFieldsOf = (der: Buffer): DerValue[] => fieldsOf(fieldsOf(valuesIn(der)[0])[0]);

const fieldsOf = (sequence: DerValue | undefined): DerValue[] => valuesIn(contentOf(sequence, SEQUENCE));

function contentOf(value: DerValue | undefined, tag: number): Buffer {
  if (value?.tag !== tag) throw new Error('a DER value has an unexpected type');
  return value.content;
}

function valuesIn(bytes: Buffer): DerValue[] {
  const values: DerValue[] = [];
  for (let at = 0; at < bytes.length;) {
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
