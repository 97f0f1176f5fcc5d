import { visibleLength } from './terminal.js';

const GAP = '  ';

/** Each column is as wide as its widest cell. The last column is not padded. */
export function renderTable(head: readonly string[], rows: readonly (readonly string[])[], indent: string = ''): string[] {
  const all = [head, ...rows];
  const widths = head.map((_, column) => Math.max(...all.map((row) => visibleLength(row[column] ?? ''))));
  return all.map((row) =>
    `${indent}${row.map((cell, column) => (column === row.length - 1 ? cell : pad(cell, widths[column]!))).join(GAP)}`.trimEnd(),
  );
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
