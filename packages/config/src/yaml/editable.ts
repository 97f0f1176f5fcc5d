// Parses a document that is written out again. By itself the library would write `0440` as `440`, and round a long number.
import { type Document, isScalar, parseDocument, type Tags } from 'yaml';

const keepingNumbers = (tags: Tags): Tags =>
  tags.map((tag) => {
    if (typeof tag === 'string' || tag.collection !== undefined || tag.stringify === undefined) return tag;
    const { stringify } = tag;
    return {
      ...tag,
      stringify: (node, ...rest) =>
        isScalar(node) && node.source && Number(node.source) === node.value ? node.source : stringify(node, ...rest),
    } satisfies typeof tag;
  });

export const parseEditable = (text: string): Document => parseDocument(text, { customTags: keepingNumbers });
