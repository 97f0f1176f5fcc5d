// Reads requests from access logs, without knowing their format. Every format has a path and a status, either in the order of
// HTTP (`GET /orders HTTP/1.1" 200`) or under the usual names, as in JSON and logfmt. Each pattern takes linear time.

export interface LoggedRequest {
  /** It is empty if the log has none. */
  readonly method: string;
  /** The path with its query. It may hold secrets, so it is never shown. */
  readonly target: string;
  readonly status: number;
  /** These two tell clients apart. Each is empty if the line does not have it. */
  readonly address: string;
  readonly agent: string;
}

/** Headers make a line of JSON long. */
const LINE_CHARACTERS_MAX = 8192;
/** A status without a name follows its request within this distance. */
const STATUS_DISTANCE_MAX = 80;
const UNANSWERED_MAX = 256;

const METHODS = 'GET|HEAD|POST|PUT|PATCH|DELETE|OPTIONS';
/** A full URL counts only before the protocol, as HTTP/2 is logged. Otherwise the program has logged a call of its own. */
const REQUEST_LINE = new RegExp(
  String.raw`\b(${METHODS}) {1,8}"?(?:https?://[^\s/"]{1,260}(?=\S{1,2048} HTTP/))?(/[^\s"]*)(?: HTTP/[\d.]+)?"?`,
);
/** nginx's error log names the request of an error. Its access log has that request too. */
const OF_ERROR_LOG = /, request: "$/;
const BARE_STATUS = /(?:^|[\s([])([1-5]\d\d)(?=$|[\s,)\]])(?! ?(?:[mµu]?s|msecs|bytes|k?B)\b)/;
const COMPLETED = /\bCompleted ([1-5]\d\d) [A-Z]/;

const field = (names: string, value: string): RegExp => new RegExp(`(?:${names})"?[:=] ?${value}`, 'i');
const METHOD_FIELD = field('method|verb', `"?(${METHODS})`);
const TARGET_FIELD = field('uri|url|path', String.raw`"?(/[^\s"]*)`);
const STATUS_FIELD = field(
  String.raw`(?<![\w?&])(?:(?:http|downstream|res(?:ponse)?)_?)?(?:status(?:_?code)?|response_?code)`,
  String.raw`"?([1-5]\d\d)\b`,
);
const ID_FIELD = field('req(?:uest)?_?id', String.raw`"?([\w-]{1,64})`);
const AGENT_FIELD = field('user.?agent', String.raw`\[?"([^"]{0,200})`);
const COMBINED_AGENT = /" "([^"]{0,200})/;
const ADDRESS = /\b\d{1,3}(?:\.\d{1,3}){3}\b|^[\da-f]{0,4}(?::[\da-f]{0,4}){2,7}(?= )/;

type Request = Omit<LoggedRequest, 'status'>;

const clientIn = (line: string): Pick<LoggedRequest, 'address' | 'agent'> => ({
  address: ADDRESS.exec(line)?.[0] ?? '',
  agent: (COMBINED_AGENT.exec(line) ?? AGENT_FIELD.exec(line))?.[1]?.replace(/^-$/, '') ?? '',
});

/** HAProxy and Gin end the line with the request, so their status stands before it. */
function bareStatusAround(line: string, request: RegExpExecArray): string | undefined {
  const end = request.index + request[0].length;
  const text = end === line.length ? line.slice(0, request.index) : line.slice(end, end + STATUS_DISTANCE_MAX).split('"', 1)[0]!;
  return BARE_STATUS.exec(text)?.[1];
}

/** Reads one log. Some frameworks, such as Fastify and Rails, write a request and its status on two lines. */
export class AccessLineReader {
  readonly #unanswered: Map<string, Request> = new Map();

  /** Returns `part` for a line that is about a request and completes none, and undefined for any other output. */
  read(whole: string): LoggedRequest | 'part' | undefined {
    const line = whole.slice(0, LINE_CHARACTERS_MAX).trimEnd();
    const inOrder = REQUEST_LINE.exec(line);
    if (inOrder !== null && OF_ERROR_LOG.test(line.slice(Math.max(0, inOrder.index - 12), inOrder.index))) return undefined;
    const target = inOrder?.[2] ?? TARGET_FIELD.exec(line)?.[1];
    const status = (inOrder && bareStatusAround(line, inOrder)) ?? STATUS_FIELD.exec(line)?.[1];
    if (target === undefined) return this.#complete(line, status);
    const method = inOrder?.[1] ?? METHOD_FIELD.exec(line)?.[1]?.toUpperCase() ?? '';
    const request = { method, target, ...clientIn(line) };
    if (status !== undefined) return { ...request, status: Number(status) };
    if (method === '') return undefined;
    if (this.#unanswered.size >= UNANSWERED_MAX) this.#unanswered.delete(this.#unanswered.keys().next().value!);
    this.#unanswered.set(ID_FIELD.exec(line)?.[1] ?? '', request);
    return 'part';
  }

  #complete(line: string, named: string | undefined): LoggedRequest | undefined {
    if (this.#unanswered.size === 0) return undefined;
    const status = named ?? COMPLETED.exec(line)?.[1];
    if (status === undefined) return undefined;
    const id = ID_FIELD.exec(line)?.[1] ?? '';
    const request = this.#unanswered.get(id);
    this.#unanswered.delete(id);
    return request && { ...request, status: Number(status) };
  }
}
