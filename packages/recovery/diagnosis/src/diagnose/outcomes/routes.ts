// Remembers which routes of a service have succeeded, because only a failure of those is an outage. A route is a request
// without its ids and the values of its query. Routes are only compared, and never shown.
import type { LoggedRequest } from './access-lines.js';

const ROUTES_MAX = 1000;
const SEGMENTS_MAX = 8;
const KEY_CHARACTERS_MAX = 200;
/** A place in a path holds a name, such as that of an article, once this many rare words have succeeded there. */
const NAMES_MIN = 8;
/** A route that has succeeded this often is fixed, and no example of a name. */
const FIXED_SUCCESSES = 3;
/** After this many successes in a row, the past of a route tells whether its clients usually wait for the answer. */
const ANSWERED_RUN = 10;
const USUAL_ABORT_SHARE = 0.05;

/** A number, or a word of eight or more characters with a digit, such as a UUID, a hash or a token. */
const ID = /^(?:\d+|(?=[a-z_-]*\d)[\w-]{8,})(?=$|\.[a-z]{2,5}$)/i;
const NAME = /^(?:[\w-]|%[89a-f][\da-f])+$/i;
/** Quotes, brackets, control characters and `..` are typical of a scanner, and may fail where a plain value succeeds. */
const ODD_VALUE = /['<>(){};\\$`|]|\.\.|%(?:[01][\da-f]|2[2457-9]|3[bce]|5c|7[bd]|f[5-9a-f]|c[01]|(?![\da-f]{2}))/i;
const OF_MONITORS = /\/_*(?:health(?:z|check|y)?|ready|readyz|readiness|live|livez|liveness|ping|up|metrics|\w+_status)\/?$/i;
const OF_POLLS = /poll|event|stream|subscri|watch|wait|listen|updates|notif|socket|cable|comet|\b(?:sse|ws|sync|live)\b/i;

export interface Route {
  /** A monitor asks for it. Its successes do not show that clients are served. */
  readonly isHealthCheck: boolean;
  /** By its name its clients wait until something happens, so a timeout is no failure. */
  readonly isPoll: boolean;
  successes: number;
  aborts: number;
  successesInARow: number;
  /** Its clients have seldom given up. Those of a search field do so with each key. */
  isUsuallyAnswered: boolean;
  succeededAt: number;
}

interface Shape {
  readonly path: string;
  readonly key: string;
  /** Returns the keys in which one word of the path stands for any name. */
  patterns(): readonly string[];
}

function shapeOf({ method, target }: LoggedRequest, log: string): Shape {
  const [path = '', query = ''] = target.split('?', 2);
  const segments = path
    .split('/', SEGMENTS_MAX + 1)
    .slice(1)
    .map((segment) => segment.replace(ID, '#'));
  const names =
    query === '' ? [] : [...new Set(query.split('&', 16).map((pair) => (pair.split('=', 1)[0] ?? '').replace(ID, '#')))];
  const head = `${log} ${method === 'HEAD' ? 'GET' : method} ${ODD_VALUE.test(query) ? 'odd' : ''} `;
  const keyOf = (words: readonly string[]): string => head + `${words.join('/')}?${names.sort()}`.slice(0, KEY_CHARACTERS_MAX);
  return {
    path,
    key: keyOf(segments),
    // The first word is never a name, or each guess of a scanner would fit.
    patterns: () => segments.flatMap((segment, at) => (at > 0 && NAME.test(segment) ? keyOf(segments.with(at, '*')) : [])),
  };
}

const newRoute = (path: string): Route => ({
  isHealthCheck: OF_MONITORS.test(path),
  isPoll: OF_POLLS.test(path.slice(0, KEY_CHARACTERS_MAX)),
  ...{ successes: 0, aborts: 0, successesInARow: 0, isUsuallyAnswered: false, succeededAt: 0 },
});

/** A part of a string keeps the whole in memory, which here is a piece of the log. */
const detached = (text: string): string => JSON.parse(JSON.stringify(text));

export class Routes {
  readonly #exact: Map<string, Route> = new Map();
  readonly #patterns: Map<string, Route & { names: number }> = new Map();

  get size(): number {
    return this.#exact.size + this.#patterns.size;
  }

  /** Returns the route of a request, if that has ever succeeded. @param log the name of its log, because each site may have one */
  find(request: LoggedRequest, log: string): Route | undefined {
    const shape = shapeOf(request, log);
    const exact = this.#exact.get(shape.key);
    return exact !== undefined && exact.successes >= FIXED_SUCCESSES ? exact : (this.#byPattern(shape) ?? exact);
  }

  noteSuccess(request: LoggedRequest, log: string, at: number): Route {
    const shape = shapeOf(request, log);
    const exact = this.#exact.get(shape.key) ?? add(this.#exact, shape.key, newRoute(shape.path));
    countSuccess(exact, at);
    if (exact.successes > FIXED_SUCCESSES) return exact;
    for (const key of shape.patterns()) {
      const pattern = this.#patterns.get(key) ?? add(this.#patterns, key, { ...newRoute(key.slice(log.length)), names: 0 });
      countSuccess(pattern, at);
      pattern.names += Number(exact.successes === 1) - Number(exact.successes === FIXED_SUCCESSES);
    }
    return exact.successes === FIXED_SUCCESSES ? exact : (this.#byPattern(shape) ?? exact);
  }

  #byPattern(shape: Shape): Route | undefined {
    return shape
      .patterns()
      .map((key) => this.#patterns.get(key))
      .find((pattern) => pattern !== undefined && pattern.names >= NAMES_MIN);
  }
}

function countSuccess(route: Route, at: number): void {
  route.successes++;
  route.succeededAt = Math.max(route.succeededAt, at);
  if (++route.successesInARow >= ANSWERED_RUN) route.isUsuallyAnswered = route.aborts <= USUAL_ABORT_SHARE * route.successes;
}

export function countAbort(route: Route): void {
  route.aborts++;
  route.successesInARow = 0;
}

/** A site may answer each guess of a scanner with its front page. So the rare routes give way first, and then the old ones. */
function add<Kept extends Route>(routes: Map<string, Kept>, key: string, route: Kept): Kept {
  if (routes.size >= ROUTES_MAX) {
    const rankOf = ({ successes }: Route): number => Math.min(successes, FIXED_SUCCESSES);
    const ranked = [...routes].sort(([, a], [, b]) => rankOf(a) - rankOf(b) || a.succeededAt - b.succeededAt);
    for (const [each] of ranked.slice(0, ROUTES_MAX / 4)) routes.delete(each);
  }
  routes.set(detached(key), route);
  return route;
}
