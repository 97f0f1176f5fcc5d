// Writes a list of backends in the syntax of each program.

/** `reknit` is for the proxy that a program's `proxy:` adds. No reknit.yaml names it. */
export type UpstreamFormat = 'nginx' | 'haproxy' | 'prometheus' | 'reknit';

/** The format `reknit`, as JSON. An address is `host:port`. */
export interface InstanceList {
  readonly ready: readonly string[];
  /** These are listed only while none is ready. */
  readonly failing: readonly string[];
  readonly holdMs?: number | undefined;
}

type Entry = Readonly<Record<'subject' | 'host' | 'address', string>> & { readonly state?: string };

interface Layout {
  readonly component: string;
  readonly format: UpstreamFormat;
  readonly options?: string;
  readonly holdMs?: number;
}

const NAME = /^[\w][\w.-]{0,252}$/;
const ADDRESS = /^(?:\[[\da-f:.]{2,45}\]|\w[\w.-]{0,252}):([1-9]\d{0,4})$/i;
const HEADER = '# Reknit writes this file, and undoes any other change.';
/** nginx refuses an upstream without servers. It never connects to one that is marked as down. */
const NO_SERVER = 'server 127.0.0.1:1 down;';

/** An entry may come from another host. Only letters, digits and the punctuation of addresses ever reach a file. */
export const isWellFormed = ({ subject, host, address }: Entry): boolean =>
  NAME.test(subject) && NAME.test(host) && Number(ADDRESS.exec(address)?.[1]) <= 65_535 && !/^unix:/i.test(address);

export const routesRequests = ({ format }: Pick<Layout, 'format'>): boolean => format !== 'prometheus';

/** Every host gets the same text for the same entries, in whatever order it has learned of them. */
export function renderUpstreams({ component, format, options, holdMs }: Layout, entries: readonly Entry[]): string {
  const nameOf = ({ subject, host }: Entry): string => `${subject}.${host}`;
  const byName = new Map(entries.filter(isWellFormed).map((entry) => [nameOf(entry), entry]));
  const sorted = [...byName.keys()].sort().map((name) => byName.get(name)!);
  const suffix = options === undefined ? '' : ` ${options}`;
  if (format === 'reknit') {
    const that = (are: string): readonly string[] => sorted.filter(({ state }) => state === are).map(({ address }) => address);
    return `${JSON.stringify({ ready: that('ready'), failing: that('failing'), holdMs } satisfies InstanceList)}\n`;
  }
  if (format === 'prometheus') {
    const groups = sorted.map(({ subject, host, address }) => ({ targets: [address], labels: { component, subject, host } }));
    return `${JSON.stringify(groups, undefined, 2)}\n`;
  }
  const lines =
    format === 'haproxy'
      ? [`backend ${component}`, ...sorted.map((each) => `  server ${nameOf(each)} ${each.address}${suffix}`)]
      : sorted.map(({ subject, address }) => `server ${address}${suffix}; # ${subject}`);
  return [HEADER, ...(lines.length === 0 ? [NO_SERVER] : lines), ''].join('\n');
}
