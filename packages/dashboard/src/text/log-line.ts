// Makes a JSON log line, as members and many programs write them, readable. Any other line stays as it is.

export interface ReadableLine {
  readonly message: string;
  readonly level?: string | undefined;
  /** The other fields, as `name=value`. */
  readonly fields?: string;
}

const plain = (value: unknown): string => (typeof value === 'string' ? value : JSON.stringify(value));

export function readLogLine(text: string): ReadableLine {
  if (!text.startsWith('{')) return { message: text };
  try {
    const { msg, level, ts: _, ...others } = JSON.parse(text);
    if (typeof msg !== 'string') return { message: text };
    const fields = Object.entries(others).map(([name, value]) => `${name}=${plain(value)}`);
    return { message: msg, level: level === undefined ? undefined : plain(level), fields: fields.join(' ') };
  } catch {
    return { message: text };
  }
}
