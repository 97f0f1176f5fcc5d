// Reads from the settings of nginx, Apache and Caddy where they speak TLS, and under which names. It does no I/O of its own.
import { dirname, resolve } from 'node:path';

/** One `server` block, virtual host or site address. */
export interface TlsSite {
  readonly port: number;
  /** The IP address that it listens on, unless that is any. */
  readonly host?: string | undefined;
  /** It is absent for a site that takes whatever no other site takes. */
  readonly serverName?: string | undefined;
  readonly certificateFile?: string | undefined;
  /** A handshake would be passed on, perhaps to a database, or would be logged as an error. */
  readonly isOffLimits?: boolean | undefined;
}

export interface SettingsReader {
  read(path: string): Promise<string | undefined>;
  /** Returns the paths that match a pattern with one `*` in its last part. */
  expand(pattern: string): Promise<readonly string[]>;
}

const FILES_MAX = 512;
const DEPTH_MAX = 8;

/** A wildcard certificate is shown for any name below its domain. A pattern with variables names nothing. */
function serverNameAmong(names: readonly string[]): string | undefined {
  const plain = names.map((name) => name.replace(/^\*\./, 'www.').replace(/^\./, '').toLowerCase());
  return plain.find((name) => /^(?![\d.]+$)[a-z\d][a-z\d.-]{0,252}$/.test(name));
}

const ipIn = (host: string | undefined): string | undefined =>
  host !== undefined && /^(?:\d+(?:\.\d+){3}|\[[\da-f:]+\])$/i.test(host) && !['0.0.0.0', '[::]'].includes(host)
    ? host
    : undefined;

interface Directive {
  readonly words: readonly string[];
  readonly block: Directive[];
}

function parseNginx(text: string): readonly Directive[] {
  const open: Directive[][] = [[]];
  let words: string[] = [];
  for (const [token] of text.matchAll(/#.*|"(?:[^"\\]|\\.)*"|'(?:[^'\\]|\\.)*'|[;{}]|(?:\$\{\w+\}|[^\s;{}])+/g)) {
    if (token.startsWith('#')) continue;
    if (token === '}' && open.length > 1) open.pop();
    if (token === ';' || token === '{') {
      const directive = { words, block: [] };
      open.at(-1)!.push(directive);
      if (token === '{') open.push(directive.block);
    }
    words = /^[;{}]$/.test(token) ? [] : [...words, token.replace(/^(["'])(.*)\1$/s, '$2')].slice(0, 64);
  }
  return open[0]!;
}

export async function sitesOfNginx(file: string, { read, expand }: SettingsReader): Promise<readonly TlsSite[]> {
  const parsed = new Map<string, readonly Directive[]>();
  let included = 0;
  const load = async (path: string, depth: number): Promise<readonly Directive[]> => {
    if (depth > DEPTH_MAX || included++ >= 8 * FILES_MAX || (!parsed.has(path) && parsed.size >= FILES_MAX)) return [];
    if (!parsed.has(path)) parsed.set(path, parseNginx((await read(path)) ?? ''));
    return await withIncludes(parsed.get(path)!, depth + 1);
  };
  const withIncludes = async (directives: readonly Directive[], depth: number): Promise<Directive[]> => {
    const all: Directive[] = [];
    for (const { words, block } of directives) {
      const [name = '', value = ''] = words;
      if (name === 'include')
        for (const path of await expand(resolve(dirname(file), value))) all.push(...(await load(path, depth)));
      else if (['http', 'stream', 'mail', 'server'].includes(name) && depth <= DEPTH_MAX)
        all.push({ words, block: await withIncludes(block, depth + 1) });
      else if (/^(?:listen|server_name|ssl|ssl_certificate|ssl_reject_handshake)$/.test(name)) all.push({ words, block: [] });
    }
    return all;
  };
  return (await load(file, 0)).flatMap((context) =>
    context.block.filter(({ words }) => words[0] === 'server').flatMap((server) => sitesOfServer(server, context, dirname(file))),
  );
}

const valuesOf = ({ block }: Directive, name: string): readonly (readonly string[])[] =>
  block.flatMap(({ words: [first, ...values] }) => (first === name ? [values] : []));

function sitesOfServer(server: Directive, context: Directive, directory: string): readonly TlsSite[] {
  const inherited = (name: string): string | undefined => (valuesOf(server, name)[0] ?? valuesOf(context, name)[0])?.[0];
  const file = inherited('ssl_certificate');
  const addressOf = ([address = '']: readonly string[]): readonly string[] => /^(?:(.+):)?(\d+)$/.exec(address)?.slice(1) ?? [];
  // `ssl` in one block holds for all blocks of that address.
  const listensOf = (port: string | undefined): readonly (readonly string[])[] =>
    context.block.flatMap((each) => valuesOf(each, 'listen')).filter((each) => addressOf(each)[1] === port);
  return valuesOf(server, 'listen').flatMap((listen): readonly TlsSite[] => {
    const [host, port] = addressOf(listen);
    if (port === undefined || listen.includes('quic') || listen.includes('udp')) return [];
    const alike = listensOf(port).filter((each) => addressOf(each)[0] === host);
    const isTls = inherited('ssl') === 'on' || alike.some((each) => each.includes('ssl'));
    if (isTls && inherited('ssl_reject_handshake') === 'on') return [];
    const isOffLimits = !isTls || context.words[0] !== 'http' || alike.some((each) => each.includes('proxy_protocol'));
    const serverName = serverNameAmong(valuesOf(server, 'server_name').flat());
    const certificateFile = file === undefined || /\$|^\w+:/.test(file) ? undefined : resolve(directory, file);
    return [{ port: Number(port), host: ipIn(host), serverName, certificateFile, isOffLimits }];
  });
}

const APACHE_FILES = [
  '/etc/apache2/sites-enabled/*.conf',
  '/etc/httpd/conf.d/*.conf',
  '/usr/local/apache2/conf/extra/httpd-ssl.conf',
];

export async function sitesOfApache({ read, expand }: SettingsReader): Promise<readonly TlsSite[]> {
  const sites: TlsSite[] = [];
  for (const path of (await Promise.all(APACHE_FILES.map(expand))).flat().slice(0, FILES_MAX)) {
    const text = ((await read(path)) ?? '').replace(/^[ \t]*#.*/gm, '');
    for (const block of text.split(/<VirtualHost[ \t]+/i).slice(1)) {
      const [body = ''] = block.split(/<\/VirtualHost>/i);
      const settingOf = (name: string): string | undefined =>
        new RegExp(`^[ \\t]*${name}[ \\t]+"?([^\\s"]+)`, 'im').exec(body)?.[1];
      const [, host, port] = /^([^\s>]{1,64}):(\d+)/.exec(body) ?? [];
      const certificateFile = settingOf('SSLCertificateFile');
      if (port === undefined || (certificateFile === undefined && settingOf('SSLEngine')?.toLowerCase() !== 'on')) continue;
      const serverName = serverNameAmong([settingOf('ServerName')?.replace(/^\w+:\/\/|:\d+$/g, '') ?? '']);
      sites.push({ port: Number(port), host: ipIn(host), serverName, certificateFile });
    }
  }
  return sites;
}

/** Caddy shows no certificate without a name. Its site addresses stand at the start of a line, before a block. */
export async function sitesOfCaddy(file: string, { read, expand }: SettingsReader): Promise<readonly TlsSite[]> {
  const texts = [(await read(file)) ?? ''];
  for (const [, pattern] of [...texts[0]!.matchAll(/^import[ \t]+(\S+)/gm)].slice(0, DEPTH_MAX))
    for (const path of (await expand(resolve(dirname(file), pattern!))).slice(0, FILES_MAX)) texts.push((await read(path)) ?? '');
  const addresses = texts.flatMap((text) =>
    [...text.matchAll(/^([\w*][^{#\n]{0,1000})\{[ \t]*$/gm)].flatMap(([, line]) => line!.split(/[\s,]+/)),
  );
  return addresses.flatMap((address) => {
    const [, name = '', port = '443'] = /^(?:https:\/\/)?([\w*.-]+)(?::(\d+))?$/.exec(address) ?? [];
    const serverName = serverNameAmong([name]);
    return serverName === undefined || port === '80' ? [] : { port: Number(port), serverName };
  });
}
