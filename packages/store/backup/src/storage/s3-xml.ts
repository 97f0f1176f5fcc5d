// Reads and writes the few XML documents of S3. None of them nests an element in another of the same name.

const ENTITIES: Readonly<Record<string, string>> = { amp: '&', lt: '<', gt: '>', quot: '"', apos: "'" };
const CODE_POINT_MAX = 0x10ffff;

/** Returns the name of the root element, or undefined unless the document is complete. */
export function rootOf(xml: string): string | undefined {
  const [, name, empty] = /^\s*(?:<\?xml[^>]*>\s*)?<(\w+)(?:\s[^>]*?)?(\/)?>/.exec(xml) ?? [];
  return empty !== undefined || xml.trimEnd().endsWith(`</${name}>`) ? name : undefined;
}

/** Returns the markup inside each element of that name. */
export const elementsOf = (xml: string, name: string): readonly string[] =>
  xml
    .split(new RegExp(`<${name}(?:\\s[^<>]*)?>`))
    .slice(1)
    .filter((rest) => rest.includes(`</${name}>`))
    .map((rest) => rest.slice(0, rest.indexOf(`</${name}>`)));

/** Returns the text of the first element of that name. */
export const textOf = (xml: string, name: string): string | undefined =>
  elementsOf(xml, name)[0]?.replace(/&(?:#(x[\da-fA-F]+|\d+)|(amp|lt|gt|quot|apos));/g, (whole, number?: string, entity = '') => {
    if (number === undefined) return ENTITIES[entity] ?? whole;
    const codePoint = Number(`0${number}`);
    return codePoint <= CODE_POINT_MAX ? String.fromCodePoint(codePoint) : whole;
  });

const escapeText = (text: string): string => text.replaceAll('&', '&amp;').replaceAll('<', '&lt;');

/** @param etags those of the parts, in order */
export function completionOf(etags: readonly string[]): string {
  const parts = etags.map((etag, at) => `<Part><PartNumber>${at + 1}</PartNumber><ETag>${escapeText(etag)}</ETag></Part>`);
  return `<CompleteMultipartUpload xmlns="http://s3.amazonaws.com/doc/2006-03-01/">${parts.join('')}</CompleteMultipartUpload>`;
}
