// The record of users and roles as JSON. A change replaces few of them, so the text of the others is kept and only copied.
import type { AuthRecord } from './record.js';

const texts = new WeakMap<object, string>();

function remembered(part: object, write: () => string): string {
  let text = texts.get(part);
  if (text === undefined) {
    text = write();
    texts.set(part, text);
  }
  return text;
}

const listText = (list: readonly object[]): string =>
  remembered(list, () => list.map((item) => remembered(item, () => JSON.stringify(item))).join());

/** Equals `JSON.stringify(record)`. Its length decides whether a change is refused, and all versions must agree on that. */
export const authText = ({ users, roles, ...rest }: AuthRecord): string =>
  `${JSON.stringify(rest).slice(0, -1)},"users":[${listText(users)}],"roles":[${listText(roles)}]}`;
