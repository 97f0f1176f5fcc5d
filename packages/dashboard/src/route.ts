// The page's own addresses. They are fragments, such as `#/incident/ID` or `#/keys?prefix=a`, so the server needs no routes for them.

export type Query = Readonly<Record<string, string | number | undefined>>;

export interface Route {
  readonly view: string;
  /** The id of an incident, or the name of a component. */
  readonly name: string;
  readonly query: Readonly<Record<string, string | undefined>>;
}

export function parseRoute(fragment: string): Route {
  const [, view = '', name = '', query = ''] = /^#\/([^/?]*)\/?([^?]*)\??(.*)$/.exec(fragment) ?? [];
  return { view, name: decode(name), query: Object.fromEntries(new URLSearchParams(query)) };
}

function decode(text: string): string {
  try {
    return decodeURIComponent(text);
  } catch {
    return text;
  }
}

export function withQuery(path: string, query: Query): string {
  const given = Object.entries(query).filter(([, value]) => value !== undefined && value !== '');
  return given.length === 0 ? path : `${path}?${new URLSearchParams(given.map(([name, value]) => [name, String(value)]))}`;
}

export const incidentLink = (id: string): string => `#/incident/${encodeURIComponent(id)}`;
export const componentLink = (name: string): string => `#/component/${encodeURIComponent(name)}`;
