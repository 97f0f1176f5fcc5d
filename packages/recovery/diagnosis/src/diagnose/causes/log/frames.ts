// Collects the frames of a stack trace that a person would look at. They are only quoted: no cause rests on their words.

const OWN_FRAMES_MAX = 4;
const PLACE = /(?<![\w./@~+-])([\w./@~+-]{1,200}\.[a-z]{1,5})(?::(?:line )?|", line |\()(\d+)/;
/** These are the forms of Node.js, Java and .NET, of Python and Ruby, and of PHP. Arguments are left out, because they may be secret. */
const FUNCTION = /\bat (?:async |new )?([\w.$<>]{1,200}) ?\(|\d[,:] ?in [`']?([\w.#<>?!]{1,100})|\d\): ([\w\\:>-]{1,200})\(/;
const RUNTIME = /node:|<frozen |\/importlib\/|at (?:javax?|jdk|sun|System)\.|\/src\/(?:runtime|net|sync)\/|\/rustc\//;
const LIBRARY =
  /node_modules|-packages\/|\/lib\/(?:python|ruby)|\/(?:gems|vendor|pkg\/mod|\.cargo)\/|at (?:jakarta|kotlinx?|scala|reactor|Microsoft|org\.(?:springframework|apache|hibernate|eclipse|postgresql)|io\.(?:netty|undertow)|com\.(?:zaxxer|mysql|sun|fasterxml))\./;

interface Frame {
  readonly text: string;
  readonly isOwn: boolean;
  source?: string;
}

export class Frames {
  /** The innermost comes first. */
  #frames: Frame[] = [];
  /** Where the next frame belongs, in a trace that begins with its innermost frame. */
  #next = 0;
  #last: Frame | undefined;

  /** Python prints the innermost frame last. */
  add(line: string, order: 'innermost-first' | 'innermost-last'): void {
    this.#last = undefined;
    if (order === 'innermost-first' && this.#next > OWN_FRAMES_MAX) return;
    const frame = frameIn(line);
    if (frame === undefined || (order === 'innermost-first' && this.#next > 0 && !frame.isOwn)) return;
    // Node.js names the place of an uncaught error twice.
    if (this.#frames.some(({ text }) => frame.text.startsWith(`${text} in `))) return;
    this.#last = frame;
    this.#frames.splice(order === 'innermost-first' ? this.#next++ : 0, 0, frame);
    this.#frames = this.#frames.filter(({ isOwn }, at) => isOwn || at === 0).slice(0, 1 + OWN_FRAMES_MAX);
    this.#next = Math.min(this.#next, this.#frames.length);
  }

  /** The line of code that is printed below the last frame. */
  addSource(line: string): void {
    if (this.#last !== undefined) this.#last.source ??= line.trim();
  }

  /** The frames that follow are those of a deeper cause. */
  beginCause(): void {
    this.#next = 0;
  }

  /** Only the innermost of the program's own frames keeps its line of code. */
  list(): readonly string[] | undefined {
    const own = this.#frames.find(({ isOwn }) => isOwn);
    const texts = this.#frames.map((each) => (each === own && each.source ? `${each.text}: ${each.source}` : each.text));
    return texts.length === 0 ? undefined : [...new Set(texts)];
  }
}

function frameIn(line: string): Frame | undefined {
  const [, file, number] = (RUNTIME.test(line) ? null : PLACE.exec(line)) ?? [];
  if (file === undefined) return undefined;
  const name = FUNCTION.exec(line)
    ?.slice(1)
    .find((group) => group !== undefined)
    ?.split('.')
    .slice(-2)
    .join('.');
  return { text: `${file}:${number}${name === undefined ? '' : ` in ${name}`}`, isOwn: !LIBRARY.test(line) };
}
