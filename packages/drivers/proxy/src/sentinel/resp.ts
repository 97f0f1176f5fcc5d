// The part of Redis's protocol that a sentinel needs. Texts are latin1, so that a character is a byte.
export type Protocol = 2 | 3;

export type Reply =
  | string
  | number
  | readonly Reply[]
  | { readonly status: string }
  | { readonly error: string }
  | { readonly missing: 'text' | 'list' }
  | { readonly fields: Readonly<Record<string, Reply>> }
  | { readonly push: readonly Reply[] };

export function encode(reply: Reply, protocol: Protocol): string {
  const all = (head: string, items: readonly Reply[]): string =>
    `${head}\r\n${items.map((each) => encode(each, protocol)).join('')}`;
  if (typeof reply === 'string') return `$${reply.length}\r\n${reply}\r\n`;
  if (typeof reply === 'number') return `:${reply}\r\n`;
  if ('length' in reply) return all(`*${reply.length}`, reply);
  if ('status' in reply) return `+${reply.status}\r\n`;
  if ('error' in reply) return `-${reply.error.replace(/[\r\n]/g, ' ')}\r\n`;
  if ('missing' in reply) return protocol === 3 ? '_\r\n' : `${reply.missing === 'text' ? '$' : '*'}-1\r\n`;
  if ('push' in reply) return all(`${protocol === 3 ? '>' : '*'}${reply.push.length}`, reply.push);
  const items = Object.entries(reply.fields).flat();
  return all(protocol === 3 ? `%${items.length / 2}` : `*${items.length}`, items);
}

/** The longest request is a login. */
const REQUEST_BYTES_MAX = 4096;

type Decoded = { readonly words: readonly string[]; readonly length: number } | 'incomplete' | 'invalid';

/** Reads the first request. Health checks send a plain line. */
export function decode(received: string): Decoded {
  const request = decodeWithin(received.slice(0, REQUEST_BYTES_MAX));
  return request === 'incomplete' && received.length >= REQUEST_BYTES_MAX ? 'invalid' : request;
}

function decodeWithin(text: string): Decoded {
  let at = text.indexOf('\n') + 1;
  if (at === 0) return 'incomplete';
  if (!text.startsWith('*')) return { words: text.slice(0, at).match(/\S+/g) ?? [], length: at };
  const count = /^\*(\d{1,4})\r\n/.exec(text)?.[1];
  if (count === undefined) return 'invalid';
  const words: string[] = [];
  while (words.length < Number(count)) {
    const start = text.indexOf('\n', at) + 1;
    if (start === 0) return 'incomplete';
    const end = start + Number(/^\$(\d{1,4})\r\n$/.exec(text.slice(at, start))?.[1]);
    if (text.length < end + 2) return 'incomplete';
    if (text.slice(end, end + 2) !== '\r\n') return 'invalid';
    words.push(text.slice(start, end));
    at = end + 2;
  }
  return { words, length: at };
}
