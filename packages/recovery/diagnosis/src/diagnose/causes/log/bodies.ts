// Turns the body of a failed probe into the text that a browser would show.

/** This leaves room for redaction, which must see a secret whole before the text is cut to its final length. */
const TEXT_CHARACTERS_MAX = 2000;
const ENTITIES: Readonly<Record<string, string>> = { amp: '&', lt: '<', gt: '>', quot: '"', nbsp: ' ', '#39': "'", '#x27': "'" };

export function readableBody(body: string): string {
  const text = /^\s*[[{]/.test(body)
    ? body
    : body
        .replace(/<(style|script|svg)\b[\s\S]*?(?:<\/\1>|$)|<!--[\s\S]*?(?:-->|$)/gi, ' ')
        .replace(/<[a-z/!?][^<>]*>?/gi, ' ')
        .replace(/&(#?\w{2,4});/g, (whole, name: string) => (Object.hasOwn(ENTITIES, name) ? ENTITIES[name]! : whole));
  return text.replace(/\s+/g, ' ').trim().slice(0, TEXT_CHARACTERS_MAX);
}
