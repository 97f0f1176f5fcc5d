// Lays out tables and wrapped text for the width of a terminal.

import type { Paint } from './sanitize.js';
import { type Terminal, visibleLength, widthOf } from './terminal.js';

const GAP = '  ';
/** With less room than this beside the other columns, a note goes on lines of its own. */
const NOTE_WIDTH_MIN = 20;

type Row = readonly string[];

/**
 * Each column is as wide as its widest cell. A table that is wider than `width` loses nothing. A last column without a title holds
 * notes, which are wrapped. Other columns that do not fit continue in a further table, which repeats the first column.
 */
export function renderTable(
  head: Row,
  rows: readonly Row[],
  indent: string = '',
  width: number = widthOf(process.stdout),
): string[] {
  const all = [head, ...rows];
  const widths = head.map((_, column) => Math.max(...all.map((row) => visibleLength(row[column] ?? ''))));
  const hasNotes = head.length > 1 && visibleLength(head.at(-1)!) === 0;
  const parts = splitColumns(hasNotes ? widths.slice(0, -1) : widths, width - indent.length);
  return parts.flatMap((columns, part) => {
    const lines = all.flatMap((row) => {
      const cells = indent + columns.map((column) => pad(row[column] ?? '', widths[column]!)).join(GAP);
      const note = hasNotes && part === parts.length - 1 ? (row[head.length - 1] ?? '') : '';
      if (visibleLength(note) > 0) return withNote(cells + GAP, note, indent + GAP, width);
      return visibleLength(cells.trimEnd()) <= width ? [cells.trimEnd()] : wrap(cells.trimEnd(), width, indent + GAP);
    });
    return part === 0 ? lines : ['', ...lines];
  });
}

/** Returns the column numbers of each part. Every part begins with column 0. */
function splitColumns(widths: readonly number[], room: number): readonly (readonly number[])[] {
  const parts = [[0]];
  for (let column = 1; column < widths.length; column++) {
    const last = parts.at(-1)!;
    const needed = last.reduce((sum, other) => sum + widths[other]! + GAP.length, widths[column]!);
    if (needed <= room || last.length === 1) last.push(column);
    else parts.push([0, column]);
  }
  return parts;
}

function withNote(cells: string, note: string, indent: string, width: number): readonly string[] {
  const taken = visibleLength(cells);
  if (taken + visibleLength(note) <= width) return [(cells + note).trimEnd()];
  const beside = wrap(note, width - taken, '');
  if (width - taken >= NOTE_WIDTH_MIN && beside.every((line) => taken + visibleLength(line) <= width))
    return beside.map((line, at) => (at === 0 ? cells : ' '.repeat(taken)) + line);
  return [cells.trimEnd(), ...wrap(indent + note, width, indent)];
}

export const pad = (text: string, width: number): string => text + ' '.repeat(Math.max(0, width - visibleLength(text)));

/** Breaks at spaces so that no line is longer than `width`; following lines begin with `indent`. */
export function wrap(text: string, width: number, indent: string): readonly string[] {
  const lead = /^ */.exec(text)![0];
  const lines: string[] = [];
  let line = lead;
  let taken = lead.length;
  let empty = true;
  for (const word of text.slice(lead.length).split(' ')) {
    const length = visibleLength(word);
    if (!empty && taken + 1 + length > width) {
      lines.push(line);
      line = indent + word;
      taken = visibleLength(indent) + length;
    } else {
      line += empty ? word : ` ${word}`;
      taken += length + (empty ? 0 : 1);
    }
    empty = false;
  }
  return [...lines, line];
}

/** The usual table of a command: indented, with a dim head. */
export const titledTable = (paint: Paint, head: Row, rows: readonly Row[]): string[] =>
  renderTable(
    head.map((title) => paint.dim(title)),
    rows,
    '  ',
  );

export function printTable({ line, paint }: Terminal, head: Row, rows: readonly Row[]): void {
  for (const each of titledTable(paint, head, rows)) line(each);
}
