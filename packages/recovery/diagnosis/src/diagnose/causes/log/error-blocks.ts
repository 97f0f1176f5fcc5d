// Finds the errors in a program's output. An error is a block of lines: its message, its chain of causes, and a stack trace
// as Node.js, Python, Java, Go, Ruby or PHP print one. Frames and source code are kept apart, because their words are no clues.
import { Frames } from './frames.js';
import { isKeptProperty, requestIn, unpack, withoutClientText, withoutRequest } from './lines.js';

export interface ErrorBlock {
  /** The line that says most: the innermost cause, or else the first line. */
  readonly headline: string;
  readonly lines: readonly string[];
  /** A `remark` is a warning, or only has a word that errors have. A `trace` came with a stack. */
  readonly severity: 'remark' | 'error' | 'trace';
  /** The innermost frame in the program's own code, as `orders.js:88`. */
  readonly place?: string | undefined;
  /** These two are only quoted: the frames, the innermost first, and further lines of the message. */
  readonly frames?: readonly string[] | undefined;
  readonly details?: readonly string[] | undefined;
  /** The path of the HTTP request during which it happened. */
  readonly request?: string | undefined;
  /** It was raised while another program was being started. */
  readonly isFromSpawn?: true | undefined;
  /** The file that has it, if that is not the program's output, which is all that `reknit logs` shows. */
  readonly file?: string | undefined;
  /** The number of lines of output that follow it. */
  readonly linesAfter: number;
}

const BLOCK_LINES_MAX = 16;
const DETAILS_MAX = 3;

const ERROR_WORDS =
  /error\b|exception\b|\b(?:err|fatal|panic|panicked|crit|critical|emerg|alert|severe|traceback|fail|failed|failure|cannot|can't|could not|couldn't|unable to|denied|refused|aborted|aborting)\b/i;
const REMARK_WORDS =
  /\b(?:no (?:such|space|route|server|live)|not (?:found|set|known|permitted|defined|allowed)|too (?:many|large)|time(?:d )?out|out of|already|read-?only|invalid|unknown|unrecognized|unexpected|missing|required|must be|expired|exceeded|exhausted|reached|not enough|unreachable|unavailable|unbound|deadlock|locked|corrupt|malformed|bad |wrong|unauthori|forbidden|segmentation|is down|reset by|stale|file exists|sigkill|signal:? 9)/i;
const ERROR_CODE = /\b(?:E(?:NO|CONN|ADDR|ACCES|PERM|[MN]FILE|ROFS|DQUOT|TIMED|AI_|HOST|NET|IO\b)|NOAUTH|MISCONF|OOM\b|CERT_)/;
const LEVEL = /\b(?:(trace|debug|info|notice|warn|warning)|error|fatal|crit|critical|emerg|alert|severe)\b|[a-z](warning):/i;
const WARNS = /\bwarn(?:ing)?\b/i;
/** Other spellings of a mild level: a single letter, and those of PostgreSQL and MySQL. */
const MILD_MARK = /^[IW]\d{4} |\d [DINW] \| |\[(?:[DIW]|Note)\] |\] (?:\S{1,130} )?LOG:? /;
const NO_ERRORS =
  /\b(?:0|no|without) (?:errors?|failed|failures?)\b|\b(?:err|errors?|failed)[=:] ?(?:0|null|<nil>|none|false)(?!\w)/gi;

const FRAME = /^\s+(?:at |from \S+:\d|File "|\.\.\. \d+ |\/\S+:\d+|\d+: )|^#?\d+:? (?:0x|\/|\{main|\[internal function\])/;
const GO_FRAME = /^(?:goroutine \d|created by |runtime stack:|[\w./*()[\]-]{1,200}\(.*\)$|exit status \d)/;
const CAUSE = /^\s*(?:Caused by:|\[cause\]:|cause:) */;
const CHAINED = /^(?:During handling of the above|The above exception was)/;
const CONTINUED = /^(?:\s|[}\]]+,?$|Caused by:|\[signal |Emitted 'error' event|Require stack:|- \/|Stack trace:|>>> |Node\.js v)/;
/** PostgreSQL and its drivers add these to a message, on lines of their own or as properties. */
const DETAIL =
  /(?:^|[\]\d] )((?:DETAIL|HINT|LINE \d+|CONTEXT(?=: +line \d+ of configuration file)): .*)|^\s+((?:detail|hint|reason|sqlMessage|status|statusCode): (?!undefined|null).*)/;
/** A type without a message, or a line that announces the next. */
const UNFINISHED = /^[\w.\\]{0,100}(?:Error|Exception)$|:$/;
const THROWN = /(?:Error|Exception)(?: \[\w{1,60}\])?(?:: |$)/;
const CARET = /^\s*[~^]+$/;
const PLACE = /[/( \t"]([\w.-]{1,80}\.[a-z]{1,5})(?::|", line )(\d+)/;
const LIBRARY =
  /node:|node_modules|-packages\/|\/lib\/(?:python|ruby)|\/gems\/|at (?:javax?|jdk|sun)\.|\/src\/(?:runtime|net|sync)\//;

/** A cheap test for a whole piece of output. */
export const mayHoldErrors = (text: string): boolean => isSuspect(text) || /[ =]5\d\d\b|"level":[56]0/.test(text);

const isSuspect = (text: string): boolean => ERROR_WORDS.test(text) || REMARK_WORDS.test(text) || ERROR_CODE.test(text);

/** True if one line is an error or a warning by its words. */
export const reportsTrouble = (line: string): boolean => isSuspect(line.replace(NO_ERRORS, '')) || WARNS.test(line.slice(0, 80));

/** A worker that will retry a job often logs its failure as a warning. A remark with a word such as "already" tells of none. */
export const isComplaint = ({ severity, headline }: ErrorBlock): boolean =>
  severity !== 'remark' || ERROR_WORDS.test(headline) || ERROR_CODE.test(headline) || WARNS.test(headline.slice(0, 80));

function severityOf(line: string): ErrorBlock['severity'] {
  if (MILD_MARK.test(line.slice(0, 80))) return 'remark';
  const [, mild, warning] = LEVEL.exec(line.slice(0, 80)) ?? [];
  return (mild ?? warning) === undefined && (ERROR_WORDS.test(line) || ERROR_CODE.test(line)) ? 'error' : 'remark';
}

class OpenBlock {
  headline: string;
  severity: ErrorBlock['severity'];
  place: string | undefined;
  isFromSpawn: true | undefined;
  end: number;
  readonly lines: string[];
  readonly details: string[] = [];
  readonly frames: Frames = new Frames();
  readonly request: string | undefined;
  /** Python prints its message after the frames, and Go does not indent all of its frames. */
  #mode: 'plain' | 'python-frames' | 'python-chain' | 'go-frames';

  constructor(line: string, at: number, request: string | undefined) {
    this.#mode = line.includes('Traceback (most recent') ? 'python-frames' : 'plain';
    this.headline = line.trim();
    this.lines = this.#mode === 'plain' ? [this.headline] : [];
    this.severity = severityOf(line);
    this.end = at;
    this.request = request;
  }

  /** Returns false if the line does not belong to this block. */
  take(line: string): boolean {
    if (this.#mode === 'python-chain') this.#mode = 'python-frames';
    else if (FRAME.test(line)) this.#takeFrame(line);
    else if (this.#mode === 'python-frames') this.#takePython(line);
    else if (CHAINED.test(line)) this.#mode = 'python-chain';
    else if (/^goroutine \d|^runtime stack:/.test(line)) this.#mode = 'go-frames';
    else if (this.#mode === 'go-frames') return GO_FRAME.test(line) || /^\s/.test(line);
    else if (CONTINUED.test(line)) this.#takeDetail(line);
    else if (/^npm (?:error|ERR!)/.test(line) && this.headline.startsWith('npm ')) this.#add(line);
    else return false;
    return true;
  }

  /** Takes the second line of a thrown message, which stands between its type and its frames. */
  takeMessage(line: string, next: string): boolean {
    const isBare = this.severity === 'error' && this.lines.length === 1 && this.details.length === 0;
    if (!isBare || !/^\s+at /.test(next) || !THROWN.test(this.headline) || THROWN.test(line)) return false;
    this.#add(withoutClientText(line));
    return true;
  }

  /** Keeps a line that follows it for the quote, whether or not that belongs to the block. */
  overhear(line: string, at: number): void {
    if (at > this.end + 2) return;
    const [, detail = '', property = ''] = DETAIL.exec(line) ?? [];
    const isMessage =
      at === this.end + 1 && this.severity === 'error' && this.lines.length === 1 && UNFINISHED.test(this.headline);
    const text = detail + property || (isMessage && !FRAME.test(line) && !CONTINUED.test(line) ? withoutClientText(line) : '');
    if (text !== '' && !text.includes('Traceback (most') && this.details.length < DETAILS_MAX) this.details.push(text);
  }

  #takeFrame(line: string): void {
    this.severity = 'trace';
    this.frames.add(line, this.#mode === 'python-frames' ? 'innermost-last' : 'innermost-first');
    if (/in [`']?(?:_execute_child|_execvpe|spawn)\b/.test(line)) this.isFromSpawn = true;
    if (this.place !== undefined && this.#mode !== 'python-frames') return;
    const found = LIBRARY.test(line) ? null : PLACE.exec(line);
    if (found !== null) this.place = `${found[1]}:${found[2]}`;
  }

  #takePython(line: string): void {
    if (/^\s/.test(line)) return this.frames.addSource(line);
    this.#mode = 'plain';
    this.headline = line;
    this.#add(line);
  }

  #takeDetail(line: string): void {
    const text = line.replace(CAUSE, '').trim();
    const key = /^['[]?([a-z_]\w*|[A-Z_]+_ERR)['\]]?: /.exec(text)?.[1];
    if (CAUSE.test(line)) this.frames.beginCause();
    if (CAUSE.test(line) && text !== 'undefined') this.headline = text;
    else if ((key !== undefined && key !== 'error' && !isKeptProperty(key)) || /^(?:\W*$|Emitted |- \/|Node\.js v)/.test(text))
      return;
    // nginx appends the request to the last line of a trace that it relays.
    this.#add(text.startsWith('thrown in ') ? withoutRequest(text) : text);
  }

  /** The last line gives way, because the innermost cause comes last. */
  #add(line: string): void {
    this.lines[Math.min(this.lines.length, BLOCK_LINES_MAX - 1)] = line;
  }
}

/** Node.js prints the place of an uncaught error above it. A syntax error has no other. */
function notePlaceAbove(frames: Frames, [place = '', source = '', caret = '']: readonly string[]): void {
  if (!CARET.test(caret) || !/^\S+:\d+$/.test(place)) return;
  frames.add(place, 'innermost-first');
  frames.addSource(source);
}

/** Returns the errors in the order of the output. */
export function errorBlocksIn(output: readonly string[]): readonly ErrorBlock[] {
  const lines = output.flatMap(unpack);
  const blocks: OpenBlock[] = [];
  let open: OpenBlock | undefined;
  for (const [at, line] of lines.entries()) {
    if (CARET.test(line)) continue;
    blocks.at(-1)?.overhear(line, at);
    if (CARET.test(lines[at + 1] ?? '')) {
      open?.frames.addSource(line);
      continue;
    }
    if (open?.take(line) || open?.takeMessage(line, lines[at + 1] ?? '')) {
      open.end = at;
      continue;
    }
    const own = FRAME.test(line) ? '' : withoutClientText(line);
    const isError = isSuspect(own.replace(NO_ERRORS, '')) || (own !== '' && /^\s+at /.test(lines[at + 1] ?? ''));
    open = isError ? new OpenBlock(own, at, requestIn(line)) : undefined;
    if (open === undefined) continue;
    blocks.push(open);
    notePlaceAbove(open.frames, lines.slice(Math.max(0, at - 3), at));
  }
  return blocks
    .filter((block) => block.lines.length > 0)
    .map(({ headline, lines: kept, severity, place, request, isFromSpawn, end, frames, details }) => {
      const quoted = { frames: frames.list(), details: details.length > 0 ? details : undefined };
      return { headline, lines: kept, severity, place, request, isFromSpawn, linesAfter: lines.length - 1 - end, ...quoted };
    });
}

/** A program that fails prints a usage text or shuts down in about this many lines. */
const FINAL_LINES = 20;
/** Errors and remarks are counted apart, or a client that is turned away would push out the remark that tells why. */
const FINAL_BLOCKS = 5;

const LINE_OF_FILE = /\bline:? \d|\.(?:conf|cnf|cfg|ini|toml|ya?ml|json):\d/i;
const REFUSED_PATH = /permission denied|not permitted|no such file|no space left|read-only file|(?:not|is) a directory/i;

/**
 * A program that cannot start logs the reason, and then each part that fails in turn. Returns the error that says where to look:
 * a line of a file, or else a path and what the system has said about it. A stack trace needs no such choice.
 */
export function mostTellingOf<Block extends ErrorBlock>(latestFirst: readonly Block[]): Block | undefined {
  if (latestFirst.some(({ severity }) => severity === 'trace')) return undefined;
  const own = latestFirst.filter(({ headline, request }) => request === undefined && !WARNS.test(headline.slice(0, 80)));
  return (
    own.find(({ lines, details = [] }) => [...lines, ...details].some((line) => LINE_OF_FILE.test(line))) ??
    own.find(({ severity, headline }) => severity === 'error' && /[\s'"‘(]\/\w/.test(headline) && REFUSED_PATH.test(headline))
  );
}

/** Returns the errors that may explain an exit, the last one first. The last lines count even if they look harmless. */
export function finalErrorsIn(output: readonly string[]): readonly ErrorBlock[] {
  const blocks = errorBlocksIn(output).filter(({ linesAfter }) => linesAfter <= FINAL_LINES);
  const plainLines = Math.min(2, blocks.at(-1)?.linesAfter ?? 2);
  const plain = output
    .slice(-FINAL_LINES)
    .flatMap(unpack)
    .reverse()
    .slice(0, plainLines)
    .map(withoutClientText)
    .map((line, linesAfter): ErrorBlock => ({ headline: line, lines: [line], severity: 'remark', linesAfter }));
  const lastOf = (isRemark: boolean): readonly ErrorBlock[] =>
    blocks.filter(({ severity }) => (severity === 'remark') === isRemark).slice(-FINAL_BLOCKS);
  const kept = new Set([...lastOf(true), ...lastOf(false), mostTellingOf(blocks.toReversed())]);
  return [...blocks.filter((block) => kept.has(block)).reverse(), ...plain.filter(({ headline }) => headline !== '')];
}

/** A worker logs the failure of a job in the same way and goes on, so an error that is usual counts only as the very last output. */
export const looksLikeCrash = ({ severity, lines, linesAfter }: ErrorBlock, isNew: boolean): boolean =>
  (severity === 'trace' || (severity === 'error' && /\b(?:fatal|critical|panic)\b/i.test(lines[0] ?? ''))) &&
  (isNew || linesAfter === 0);
