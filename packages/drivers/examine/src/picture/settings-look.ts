// The part of a look that comes from a service's settings. It keeps checksums and addresses, and never a value.
import { isIP } from 'node:net';
import { createRedactor, type Millis } from '@reknit/base';
import { addressesIn, hostOf, type Look, portOf } from '@reknit/diagnosis/causes';
import { addressesInFiles, CONFIG_FILE, checksumOf, declaredAddresses, SCRIPT_FILE, settingsOf } from '../declared.js';
import { hostsNamed } from '../host-names.js';
import { nameSourceOf, type SubjectView } from '../subject-view.js';

const ADDRESSES_MAX = 16;
const NAMES_MAX = 4;
const ANSWERS_MAX = 8;
const LOOKUP_MS: Millis = 700;

export type SettingsLook = Pick<Look, 'settings' | 'addresses' | 'names'>;
type Files = ReadonlyMap<string, string>;

const isSettings = (path: string, { managed }: SubjectView): boolean =>
  CONFIG_FILE.test(path) || !SCRIPT_FILE.test(path) || managed.component.config.includes(path);

/** What a program merely inherits from the agent says nothing about it, and differs with the shell that has started the agent. */
const variablesOf = ({ managed: { variables, instance }, owned }: SubjectView): readonly (readonly [string, string])[] =>
  Object.entries(variables ?? instance.env).filter(
    ([name, value]) => owned !== undefined || Object.hasOwn(instance.env, name) || process.env[name] !== value,
  );

/** A link in a comment of a script has no quotes. */
const webAddressesIn = (text: string, pattern: RegExp): readonly string[] =>
  [...text.replace(/^\s*[#;].*/gm, '').matchAll(pattern)].slice(0, 64).flatMap(([, url]) => addressesIn({ lines: [url!] }));

/** Returns the addresses in its command, its variables and its settings files. */
function settingsAddressesOf(view: SubjectView, files: Files): readonly string[] {
  const { managed } = view;
  const texts = [...files].flatMap(([path, text]) => (isSettings(path, view) ? text : []));
  const all = [
    ...declaredAddresses(managed, variablesOf(view)),
    ...addressesInFiles(texts),
    ...texts.flatMap((text) => webAddressesIn(text, /\b(https?:\/\/[\w.:-]{1,110})/g)),
  ];
  // A password may look like an address.
  const redact = createRedactor(view.secrets());
  const isOwn = (address: string): boolean => view.owned === undefined && portOf(address) === managed.instance.port;
  return [...new Set(all)].filter((each) => redact(each) === each && !isOwn(each)).slice(0, ADDRESSES_MAX);
}

/** Returns the web servers that its variables, its settings or its script name. Those of a script are only told, never contacted. */
export function webServersNamedBy(view: SubjectView, files: Files): readonly string[] {
  const values = [...view.managed.instance.args, ...variablesOf(view).map(([, value]) => value)];
  return [
    ...new Set([
      ...webAddressesIn(values.join('\n'), /(?:^|=)(https?:\/\/[\w.:-]{1,110})/gm),
      ...[...files].flatMap(([path, text]) =>
        webAddressesIn(text, SCRIPT_FILE.test(path) ? /["'`](https?:\/\/[\w.:-]{1,110})/g : /\b(https?:\/\/[\w.:-]{1,110})/g),
      ),
    ]),
  ];
}

/** Returns the addresses that its variables and settings give with a scheme of TLS. */
export function secureAddressesOf(view: SubjectView, files: Files): readonly string[] {
  const texts = [...files].flatMap(([path, text]) => (isSettings(path, view) ? text : []));
  const all = [...view.managed.instance.args, ...variablesOf(view).map(([, value]) => value), ...texts].join('\n');
  return [...new Set(webAddressesIn(all, /\b((?:https|wss|rediss|amqps|ldaps):\/\/[\w.:@%-]{1,300})/g))];
}

async function lookUp(name: string, view: SubjectView): Promise<readonly (readonly [string, readonly string[]])[]> {
  const found = await hostsNamed(name, nameSourceOf(view), LOOKUP_MS);
  return found === undefined ? [] : [[name, [...new Set(found)].slice(0, ANSWERS_MAX)]];
}

export async function settingsLook(view: SubjectView, files: Files): Promise<SettingsLook> {
  const addresses = settingsAddressesOf(view, files);
  const hosts = addresses.filter((each) => !each.startsWith('/')).map(hostOf);
  // In a container a name may mean something else than here. A word without a dot is seldom a name.
  const names = view.owned?.network === undefined ? hosts.filter((host) => !isIP(host) && /\.[a-z]/i.test(host)) : [];
  const found = await Promise.all([...new Set(names)].slice(0, NAMES_MAX).map((name) => lookUp(name, view)));
  const variables = Object.fromEntries(variablesOf(view));
  const declared = view.managed.variables && settingsOf({ ...view.managed, variables }, new Map());
  const { instance, component } = view.managed;
  // Reknit fills a port into its own programs' arguments, and the command of a container's component ends with its image.
  const command = view.owned === undefined ? component.command : [instance.command, ...instance.args];
  const checksums = [
    ['command', checksumOf(command.join(' '))],
    ...Object.entries(declared ?? {}).filter(([name]) => name.startsWith('$')),
    ...[...files].flatMap(([path, text]) => (isSettings(path, view) ? [[path, checksumOf(text)] as const] : [])),
  ];
  // The variables of an adopted process are not known.
  return { names: Object.fromEntries(found.flat()), ...(declared && { settings: Object.fromEntries(checksums), addresses }) };
}
