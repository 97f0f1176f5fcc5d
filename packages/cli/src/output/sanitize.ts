// Sanitises all text for the terminal. The colour codes that this command sets carry a random mark and pass through. Every other
// control sequence is made visible instead of being obeyed.
import { randomUUID } from 'node:crypto';
import { styleText } from 'node:util';
import { printable } from '@reknit/base';

const STYLES = ['bold', 'dim', 'red', 'green', 'yellow', 'blue', 'magenta', 'cyan'] as const;
type Style = (typeof STYLES)[number];

export type Paint = Readonly<Record<Style, (text: string | number | null | undefined) => string>>;

const MARK: string = randomUUID();
const OWN_COLOUR = new RegExp(`(${MARK}\\u001b\\[[0-9;]*m)`);
const ANY_COLOUR = new RegExp(`(?:${MARK})?\\u001b\\[[0-9;]*m`, 'g');

/** Returns colour functions that are safe for untrusted text. */
export const createPaint = (enabled: boolean): Paint =>
  Object.fromEntries(STYLES.map((style) => [style, enabled ? ownColour(style) : String])) as Paint;

const ownColour =
  (style: Style): Paint['red'] =>
  (text) =>
    styleText(
      style,
      shown(String(text), (own) => own),
      { validateStream: false },
    ).replace(ANY_COLOUR, (code) => (code.startsWith(MARK) ? code : MARK + code));

/** Escapes control characters, except this command's own colours, tabs and line ends. */
export const sanitize = (text: string): string => shown(text, (own) => own.slice(MARK.length));

export const withoutColours = (text: string): string => text.replace(ANY_COLOUR, '');

/** Splitting by a pattern with a group puts what it finds at the odd places. */
const shown = (text: string, keep: (own: string) => string): string =>
  text
    .split(OWN_COLOUR)
    .map((part, at) => (at % 2 === 0 ? printable(part) : keep(part)))
    .join('');
