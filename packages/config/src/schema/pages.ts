// `pages:` declares the channels that tell humans about faults, and heartbeats. No message quotes a URL or the value of a header,
// because it may be a secret.
import { isDeepStrictEqual } from 'node:util';
import { formatDuration } from '@reknit/base';
import * as v from 'valibot';
import {
  formatNeededBy,
  HEARTBEAT_EVERY_MS,
  isHeaderValue,
  isHeartbeat,
  isHttpUrl,
  objectionToHeader,
  PAGE_FORMATS,
  PAGE_KINDS,
} from '../rules.js';
import { absolute } from './paths.js';
import { didYouMean, duration, flag, oneOf, text } from './scalars.js';
import {
  convert,
  either,
  field,
  inOrder,
  list,
  map,
  named,
  type Output,
  omitEmpty,
  oneOrMany,
  refine,
  type Schema,
  storedAs,
  withKeywords,
} from './schema.js';
import * as stored from './stored-form.js';

const ENTRY = '{ webhook: URL }, { email: ADDRESS }, { command: [program, arguments] } or { heartbeat: URL }';
const SOURCES = '{ env: NAME } or { file: PATH }';
const WORDS = 'a program and its arguments, such as [/usr/local/bin/page, on-call]';

/** A text as it is, or the variable or the file that holds it at the time of its use. `prefix` is put before that. */
export type ValueSource = string | StoredValue;
type StoredValue = ({ readonly env: string } | { readonly file: string }) & { readonly prefix?: string };
export type HeaderSources = Readonly<Record<string, ValueSource>>;

const VARIABLE_NAME = v.pipe(v.string(), v.regex(/^[A-Za-z_]\w*$/));
const variable: Schema<string> = {
  expected: 'the name of a variable, without $',
  shape: VARIABLE_NAME,
  read: (given) =>
    !given.isPresent
      ? undefined
      : v.is(VARIABLE_NAME, given.source)
        ? given.source
        : given.fail(`is wrong: expected ${variable.expected}`),
};

const path = absolute(text('the path of a file'));
const secretFile: Schema<string> = {
  ...path,
  read: (given, scope) =>
    given.source?.includes('://') ? given.fail('is a URL: expected the path of a file that holds it') : path.read(given, scope),
};

export const storedValue = named(
  'storedValue',
  withKeywords(
    convert(
      map(SOURCES, {
        env: field(variable, "A variable of the agent's environment that holds the value."),
        file: field(secretFile, 'A file with the value on one line. It is read at each use.'),
        prefix: field(text('a text, such as "Bearer "'), 'A text that is put before the value.'),
      }),
      ({ env, file, ...rest }, given): StoredValue | undefined => {
        if (given.get('env').isPresent === given.get('file').isPresent) return given.fail(`is wrong: expected either ${SOURCES}`);
        if (env !== undefined) return { env, ...rest };
        return file === undefined ? undefined : { file, ...rest };
      },
    ),
    { oneOf: [{ required: ['env'] }, { required: ['file'] }] },
  ),
);

const storedSource = v.union(
  [
    stored.string,
    stored.object({ env: stored.string, file: v.optional(v.never()) }),
    stored.object({ file: stored.string, env: v.optional(v.never()) }),
  ],
  'is wrong: expected a text, {"env": NAME} or {"file": PATH}',
);

const source = (expected: string, shape: v.GenericSchema, isRight: (text: string) => boolean): Schema<ValueSource> =>
  either<ValueSource>({
    other: {
      expected,
      shape,
      read(given) {
        if (given.lostText !== undefined) return given.fail(given.lostText);
        const value = given.isPresent ? given.source : undefined;
        if (value === undefined || !isRight(value)) return given.fail(`is wrong: expected ${expected}, or ${SOURCES}`);
        if (/\$\{\w+\}|(?:^|\s)\$[A-Z_]\w*$/.test(value))
          given.warn('names a variable, which is not replaced here: write  { env: NAME } , with  prefix:  for a text before it');
        return value;
      },
    },
    map: storedAs(storedSource, storedValue),
  });

const url = storedAs(
  v.pipe(
    storedSource,
    v.check((value) => typeof value !== 'string' || isHttpUrl(value), 'is not a URL: expected http:// or https://'),
  ),
  source('a URL, http:// or https://', v.pipe(v.string(), v.regex(/^https?:\/\/./)), isHttpUrl),
);
const headerValue = source('one line of printable ASCII', v.union([v.string(), v.number(), v.boolean()]), isHeaderValue);

const headerSources: Schema<HeaderSources> = {
  expected: ' Name: value  for each header',
  shape: v.record(v.string(), headerValue.shape),
  stored: v.lazy((input) => {
    const [objection] = Object.keys(input ?? {}).flatMap((name) => objectionToHeader(name) ?? []);
    return objection === undefined ? stored.record(storedSource) : v.never(`has a key that ${objection}`);
  }),
  read(given, scope) {
    if (given.isPresent && !given.isMap) return given.fail(`is not a map: expected ${headerSources.expected}`);
    const seen = new Set<string>();
    const entries = given.names.flatMap((name) => {
      const objection = seen.has(name.toLowerCase()) ? 'appears twice: remove one' : objectionToHeader(name);
      seen.add(name.toLowerCase());
      // A key that is no name may be a whole header with its secret, so only its position is told.
      if (objection !== undefined) return given.fail(`has ${/^[\w-]+$/.test(name) ? name : 'a key'}, which ${objection}`) ?? [];
      const value = headerValue.read(given.get(name), scope);
      return value === undefined ? [] : [[name, value] as const];
    });
    return Object.fromEntries(entries);
  },
};

const headers = field(omitEmpty(named('headers', headerSources)), 'The headers of the request.');
const resolved = field(
  flag,
  'With `true` it is notified when any incident is resolved, and with `false` never. The default is `true` for PagerDuty and Alertmanager, and else only for outages, the critical pages about a component, and failed jobs.',
);

const quotes = field(
  flag,
  'With `false` a page names only its subject and the kinds of fault and cause, and quotes no log, answer or statement.',
);

/** An empty list would silence the channel. */
const choice = <Value>(item: Schema<Value>, cure: string): Schema<readonly Value[]> =>
  refine(oneOrMany(item, { min: 1 }), (values, given) =>
    given.isList && given.items.length === 0 ? given.fail(`is empty: ${cure}`) : values,
  );

const expectedAmong = (names: readonly string[]): string =>
  names.length === 0 ? ', which has none: remove  components:  from this channel' : `: expected ${names.join(', ')}`;

const componentName = refine(text('the name of a component'), (name, given, { componentNames = [name] }) =>
  componentNames.includes(name)
    ? name
    : given.fail(`names no component of this file${didYouMean(given, componentNames) || expectedAmong(componentNames)}`),
);

const filters = {
  severities: field(
    choice(oneOf(['critical', 'warning']), 'remove it to get all pages'),
    'The channel gets only the pages of these severities. By default it gets all.',
    { ifEmpty: 'refuse' },
  ),
  components: field(
    choice(componentName, 'remove it to get all pages'),
    'The channel gets only the pages that concern one of these components. By default it gets all.',
    { ifEmpty: 'refuse' },
  ),
};

const ADDRESS = 'an address, such as ops@example.com';
const address = refine(text(ADDRESS), (value, given) => {
  if (/^[^\s@<>,;"]+@[^\s@<>,;"]+$/.test(value)) return value;
  if (/^[\w.-]+$/.test(value)) return given.fail(`has no domain: for a user of this machine, write ${value}@localhost`);
  return given.wrong(/[,;]/.test(value) ? `${ADDRESS}; write several as [a, b]` : `${ADDRESS}, without a name`);
});

const SERVER = 'smtp://HOST:PORT, or smtps://HOST:PORT for a port that begins with TLS';
const smtpServer = refine(text(SERVER), (value, given) => {
  if (value.includes('@')) return given.fail('has a login: move it to  user:  and  password:');
  const isRight = /^smtps?:\/\/[^/?#]+\/?$/.test(value) && URL.canParse(value);
  return isRight ? value : given.fail(`is wrong: expected ${SERVER}`);
});

const program = convert(
  list(WORDS, text('a text'), { min: 1 }),
  ([first, ...rest], given) => (first === undefined ? given.wrong(WORDS) : ([first, ...rest] as const)),
  () => stored.nonEmptyList(stored.string, 'expected a program and its arguments'),
);

const secretSource = source(
  'one line of printable ASCII',
  v.pipe(v.string(), v.minLength(1)),
  (value) => value !== '' && isHeaderValue(value),
);
const secret: Schema<ValueSource> = {
  ...secretSource,
  read: (given, scope) => (given.isPresent ? secretSource.read(given, scope) : undefined),
};
const FORMATS_WITH_SECRET: readonly unknown[] = ['pagerduty', 'dingtalk', 'feishu'];

const KINDS = {
  webhook: refine(
    map(
      ENTRY,
      {
        webhook: field(url, 'The URL that gets each page as a POST of JSON, and accepts it with a 2xx.', { required: true }),
        resolved,
        headers,
        format: field(
          oneOf(PAGE_FORMATS, { lark: 'feishu' }),
          "The service behind the URL. Without it the body is Reknit's own JSON.",
        ),
        secret: field(secret, 'The integration key for PagerDuty, or the signing secret for DingTalk or Feishu.'),
        chat: field(text('the id of a chat, such as -1001234567890'), 'The chat to which the bot of Telegram writes.'),
        quotes,
        ...filters,
      },
      ({ webhook, format }, given) => {
        const needed = given.get('format').isPresent ? undefined : formatNeededBy(webhook);
        if (needed !== undefined)
          given.get('webhook').warn(`is the address of a service with its own format: add  format: ${needed}`);
        if (format === 'telegram' && !given.get('chat').isPresent) given.get('format').fail('needs the chat: add  chat: ID');
        if (format !== 'telegram' && given.get('chat').isPresent) given.get('chat').fail('needs  format: telegram');
        const hasSecret = given.get('secret').isPresent;
        if (format === 'pagerduty' && !hasSecret)
          given.get('format').fail('needs the integration key: add  secret: { file: PATH }');
        const isMisspelt = format === undefined && given.get('format').isPresent;
        if (hasSecret && !isMisspelt && !FORMATS_WITH_SECRET.includes(format))
          given
            .get('secret')
            .fail(`is used only by the formats ${FORMATS_WITH_SECRET.join(', ')}: remove it, or send it in  headers:`);
      },
    ),
    (spec) => inOrder(spec, 'webhook', 'headers'),
  ),
  command: map(ENTRY, {
    command: field(program, 'The program that gets each page as JSON on its input, and accepts it with exit code 0.', {
      required: true,
    }),
    resolved,
    quotes,
    ...filters,
  }),
  email: map(
    ENTRY,
    {
      email: field(choice(address, `expected ${ADDRESS}`), 'The addresses that get each page.', { required: true }),
      smtp: field(smtpServer, 'The mail server. Beyond the loopback, `smtp://` demands STARTTLS.', {
        default: 'smtp://localhost:25',
      }),
      from: field(
        address,
        'The sender. The default is `user` if that is an address, and else `reknit@` with the name of the machine.',
      ),
      user: field(text('a name'), 'The login at the mail server.'),
      password: field(secret, 'The password of `user`.'),
      insecure: field(flag, 'With `true` a relay that needs no login may lack TLS, or a trusted certificate.'),
      resolved,
      quotes,
      ...filters,
    },
    ({ insecure }, given) => {
      const [user, password] = [given.get('user'), given.get('password')];
      if (user.isPresent && !password.isPresent) user.fail('needs its password: add  password: { file: PATH }');
      if (password.isPresent && !user.isPresent) password.fail('needs its login: add  user:');
      if (insecure === true && user.isPresent) given.get('insecure').fail('would send the password unencrypted: remove it');
    },
  ),
  heartbeat: map(ENTRY, {
    heartbeat: field(url, 'The URL that every agent calls regularly with GET.', { required: true }),
    headers,
    every: field(duration({ minMs: HEARTBEAT_EVERY_MS.min }), 'The time between two calls.', {
      as: 'everyMs',
      default: formatDuration(HEARTBEAT_EVERY_MS.default),
    }),
  }),
};

const storedHeartbeat = stored.changing({
  everyMs: v.optional(stored.milliseconds(HEARTBEAT_EVERY_MS.min), HEARTBEAT_EVERY_MS.default),
})(KINDS.heartbeat.stored);

export type WebhookSpec = Output<typeof KINDS.webhook>;
export type EmailSpec = Output<typeof KINDS.email>;
export type ChannelSpec = WebhookSpec | EmailSpec | Output<typeof KINDS.command>;
export type HeartbeatSpec = Output<typeof KINDS.heartbeat>;
export type PageSpec = ChannelSpec | HeartbeatSpec;

const page: Schema<PageSpec> = {
  expected: ENTRY,
  shape: v.union(Object.values(KINDS).map(({ shape }) => shape)),
  stored: v.lazy((input) => {
    const kind = PAGE_KINDS.find((each) => each in Object(input)) ?? 'command';
    return kind === 'heartbeat' ? storedHeartbeat : KINDS[kind].stored!;
  }),
  read(given, scope) {
    if (!given.isMap) return given.isPresent ? given.fail(`is not a map: expected ${ENTRY}`) : undefined;
    const [kind = 'command', second] = PAGE_KINDS.filter((name) => given.get(name).isPresent);
    return second === undefined
      ? KINDS[kind].read(given, scope)
      : given.get(second).fail(`cannot be combined with ${kind}: expected one of them`);
  },
};

const takesEveryOutage = (spec: ChannelSpec): boolean =>
  spec.components === undefined && (spec.severities?.includes('critical') ?? true);

const overlap = (one: readonly string[] | undefined, other: readonly string[] | undefined): boolean =>
  one === undefined || other === undefined || one.some((each) => other.includes(each));

/** True if both send some pages, or their heartbeats, to the same place. */
function repeats(one: PageSpec, other: PageSpec): boolean {
  if (isHeartbeat(one) || isHeartbeat(other)) return isDeepStrictEqual(one, other);
  const placeOf = ({ severities: _s, components: _c, resolved: _r, quotes: _q, ...place }: ChannelSpec): object => place;
  return (
    isDeepStrictEqual(placeOf(one), placeOf(other)) &&
    overlap(one.severities, other.severities) &&
    overlap(one.components, other.components)
  );
}

const all = omitEmpty(
  refine(list(ENTRY, page), (specs, given) => {
    // An entry with a mistake is missing from `specs`, and would shift the positions.
    for (const [at, spec] of specs.length === given.items.length ? specs.entries() : []) {
      const first = specs.findIndex((each) => repeats(each, spec));
      if (first >= 0 && first < at) given.items[at]!.warn(`repeats pages[${first}], which is then called twice: remove one`);
    }
    const channels = specs.filter((spec): spec is ChannelSpec => !isHeartbeat(spec));
    if (channels.length > 0 && !channels.some(takesEveryOutage))
      given.warn(
        'has no channel that gets every critical page, such as that of a lost store: add one without  severities:  and  components:',
      );
    return specs;
  }),
);

export const pages: Schema<readonly PageSpec[]> = {
  ...all,
  read: (given, scope) =>
    given.isPresent && !given.isList
      ? given.fail('is not a list: expected a list of webhooks and commands, each after a hyphen')
      : all.read(given, scope),
};
