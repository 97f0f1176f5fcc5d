// `upstreams:`, the files from which proxies learn where the instances of a component are.
import type { UpstreamFile } from '@reknit/fleet';
import * as v from 'valibot';
import { fillIn, variablesIn } from '../variables.js';
import type { Field } from '../yaml/reader.js';
import { hook } from './commands.js';
import { componentHosts } from './fleet.js';
import { absolute } from './paths.js';
import { duration, oneOf, text, textOf } from './scalars.js';
import { convert, field, map, named, omitEmpty, oneOrMany, refine } from './schema.js';
import * as stored from './stored-form.js';

const NO_VARIABLES = 'uses a variable, but it is the same for all instances: write the value';

const path = absolute(
  refine(text('the path of a file'), (value, given) => (variablesIn(value).length > 0 ? given.fail(NO_VARIABLES) : value)),
);

const reloadCommand = convert(
  hook,
  (declared, given, { directory }) => {
    if (/^SIG[A-Z\d]+$/.test(given.source ?? '')) return given.wrong('a command; a signal goes to the component under  proxy:');
    if (declared.command.flatMap(variablesIn).length > 0) return given.fail(NO_VARIABLES);
    return { ...fillIn(declared, {}), cwd: directory };
  },
  stored.changing({ cwd: stored.text }),
);

const fields = map(
  'a map such as { file: web.upstream, format: nginx, reload: nginx -s reload }',
  {
    file: field(path, 'The file that the agent writes, relative to this file.', { required: true }),
    format: field(oneOf(['nginx', 'haproxy', 'prometheus']), 'The program that reads it.', { required: true }),
    proxy: field(
      omitEmpty(oneOrMany(text('the name of a component'))),
      'The component that reads it. Its instances on the same host get their `check` and their `reload`.',
    ),
    reload: field(
      reloadCommand,
      "The command that reloads a proxy outside Reknit. It runs as the agent's user, beside this file.",
    ),
    pidFile: field(path, 'The pid file of a proxy outside Reknit. With it, a reload counts only once the workers are replaced.'),
    settle: field(
      refine(duration({ minMs: 0 }), (ms, given) => (ms > 5000 ? given.wrong('5s at the most') : ms)),
      'How long the old workers of the proxy get after a reload, 5s at the most. The default is 500ms.',
      { as: 'settleMs' },
    ),
    options: field(
      textOf('words on one line, such as max_fails=0', v.pipe(v.string(), v.regex(/^[^\r\n;#{}]+$/))),
      'Parameters for each `server` line.',
    ),
    hosts: field(
      { ...componentHosts, read: (given, scope) => (given.isPresent ? componentHosts.read(given, scope) : undefined) },
      'The hosts that keep the file, whether or not the component runs there. The default is all.',
    ),
  },
  ({ file, format, proxy, pidFile, options }, given, { hasPorts }) => {
    const hasCommand = given.get('reload').isPresent;
    if (!hasPorts) given.fail('lists addresses, but the component has no ports: add  ports: 8001');
    if (proxy !== undefined && hasCommand) given.fail('has both proxy and reload: expected one of them');
    if (pidFile !== undefined && !hasCommand)
      given.get('pidFile').fail('belongs to a reload command: add  reload:  or remove it');
    if (format === 'prometheus') {
      if (options !== undefined) given.get('options').fail('does not apply to the format prometheus: remove it');
      if (file !== undefined && !/\.(?:json|ya?ml)$/.test(file))
        given.get('file').wrong('a name that ends in .json, as Prometheus demands');
    } else if (format !== undefined && proxy === undefined && !hasCommand)
      given.fail(`does not say how ${format} reloads: add  reload: COMMAND , or  proxy: NAME  if it is a component`);
  },
);

const upstreamFile = convert(
  named('upstreamFile', fields),
  (values, _, { component = '' }): UpstreamFile => ({ component, ...values }),
  stored.changing({ component: stored.text }),
);

export const upstreams = omitEmpty(oneOrMany(upstreamFile));

export interface WithUpstreams {
  readonly name: string;
  readonly upstreams?: readonly UpstreamFile[];
  readonly reload?: unknown;
  readonly config?: readonly string[];
  readonly replication?: unknown;
  readonly policy: { readonly oneShot?: boolean | undefined };
}

const overlap = (one: UpstreamFile, other: UpstreamFile): boolean =>
  one.file === other.file && (one.hosts?.some((host) => other.hosts?.includes(host) ?? true) ?? true);

/** Checks what depends on other fields and components. */
export function checkUpstreams(all: readonly WithUpstreams[], given: Field): void {
  const earlier: UpstreamFile[] = [];
  // Such a component has its own error.
  const isUnread = (name: string): boolean => given.names.includes(name) && !all.some((each) => each.name === name);
  for (const { name, upstreams: files = [], replication, policy } of all.filter((each) => each.upstreams !== undefined)) {
    const place = given.get(name).get('upstreams');
    if (replication !== undefined) place.fail('cannot tell the primary from its replicas: use  replication.proxy');
    if (policy.oneShot === true) place.fail('would stay empty, because a job serves no requests: remove it');
    for (const declared of files) {
      const owner = earlier.find((each) => overlap(each, declared))?.component;
      const reader = all.find(({ config }) => config?.includes(declared.file))?.name;
      earlier.push(declared);
      if (owner !== undefined) place.fail(`has ${declared.file}, which ${owner} has already: expected a file of its own`);
      if (reader !== undefined)
        place.fail(`has ${declared.file}, which Reknit rewrites without a deploy: remove it from  config:  of ${reader}`);
      for (const proxy of (declared.proxy ?? []).filter((each) => !isUnread(each)))
        checkProxy(
          proxy,
          all.filter((each) => each.name !== name),
          place,
        );
    }
  }
}

function checkProxy(proxy: string, others: readonly WithUpstreams[], place: Field): void {
  const found = others.find(({ name }) => name === proxy);
  if (found === undefined) place.fail(`has the proxy "${proxy}": expected the name of another component`);
  else if (found.reload === undefined)
    place.fail(`has the proxy ${proxy}, which cannot reload: give it  reload: SIGHUP  or a command`);
}
