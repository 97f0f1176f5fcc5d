// The way back from a fleet to the single machine. That knows nothing of other copies, and would serve its own however old it is. So its
// file gets its name back only while no other host has data, and a copy leaves its directory only while the machine has the primary.
import { isDeepStrictEqual } from 'node:util';
import { shellWord } from '@reknit/base';
import { valuesOf } from '@reknit/config/read';
import { parseReknitFile } from '@reknit/host/components';
import type { GrowthRecord } from '../cluster/deployment/growth-record.js';
import { invalidError, OperationError } from '../common/operation-error.js';
import { saveText } from '../hosts/staged-file.js';
import { type Copy, findCopies } from './checks.js';
import { databasesOf, directoriesOn, directoryOf, withoutReplicas } from './declaration.js';
import { saveDraft } from './draft.js';
import {
  conditionsOn,
  deploy,
  deployedText,
  type Fleet,
  type Growth,
  hasComponents,
  newRecord,
  orderMachine,
  readGrowth,
  reopen,
  requireAllHosts,
  takenOver,
  withoutComponents,
} from './fleet.js';

/** Stops all that the fleet runs, and leaves the machine ready to start. It can be repeated. @throws OperationError */
export async function giveBack(fleet: Fleet): Promise<Fleet> {
  const isAlone = fleet.record?.isAlone === true;
  if (!isAlone) requireAllHosts(fleet);
  // Only a takeover that version 0.7.0 has broken off has no record.
  const growth = fleet.record === undefined ? readGrowth(fleet, fleet.draftFile) : takenOver(fleet);
  if (fleet.record !== undefined) {
    requireSameComponents(growth);
    requireSameReleases(growth, fleet.record);
  }
  // An `apply` while the machine was off has not seen its record, so there may be replicas all the same.
  const copies = await findCopies(growth);
  if (copies.length > 0) {
    requireAllHosts(fleet);
    await removeReplicas(growth, copies);
  }
  await requireNoReplica(growth);
  return await orderMachine(fleet, { ...newRecord(fleet, 'going-back', growth.folder.text), isAlone });
}

/** After `--undo` the files of the folder and of the hosts still have the components, which go back into the draft. */
export async function forgetGrowth(fleet: Fleet): Promise<Fleet> {
  const { present, record } = fleet;
  if (record?.failure === undefined) {
    if (hasComponents(present.text)) saveDraft(fleet, present.text);
    const text = withoutComponents(present.text);
    saveText(present.file, text);
    if (record?.isAlone !== true && !(await deploy(fleet, { ...present, text })))
      throw unfinished(fleet, 'not all hosts have the empty file');
  }
  const hosts = await Promise.all(fleet.hosts.map((host) => reopen(host, present)));
  return await orderMachine({ ...fleet, hosts, first: hosts[fleet.hosts.indexOf(fleet.first)]! }, 'forget');
}

/** A single machine has no use for these fields. */
const OF_A_FLEET = { hosts: undefined, instances: undefined, replication: undefined, whenCutOff: undefined };

/** Returns the components that the fleet has changed or removed since it has grown, and whose entry in the machine's file is as it was. */
export function outdatedIn(
  texts: Readonly<Record<'grown' | 'deployed' | 'originThen' | 'originNow', string>>,
): readonly string[] {
  const componentsIn = (text: string): Readonly<Record<string, object>> => Object(valuesOf(text)).components ?? {};
  const isSame = (name: string, ...both: readonly string[]): boolean => {
    const [one, other] = both.map((text) => ({ ...componentsIn(text)[name], ...OF_A_FLEET }));
    return isDeepStrictEqual(one, other);
  };
  return Object.keys(componentsIn(texts.originNow)).filter(
    (name) => !isSame(name, texts.grown, texts.deployed) && isSame(name, texts.originThen, texts.originNow),
  );
}

/** An old release may not fit the data that a newer one has written. */
function requireSameReleases(growth: Growth, { text: grown, originText: originThen }: GrowthRecord): void {
  const { single, command, options } = growth;
  const { host, path, text: originNow } = single.origin;
  const names = outdatedIn({ grown, deployed: deployedText(growth), originThen, originNow });
  if (names.every((name) => options.confirm?.includes(name))) return;
  throw invalidError(
    `${names.join(', ')} has changed in the fleet, and ${host} would run it as before the growth`,
    `make that change in ${host}:${path}.before-growing too, or run  ${command} --undo --confirm ${names.join(',')}`,
  );
}

const unfinished = ({ command }: Fleet, cause: string, cure = 'correct that'): OperationError =>
  new OperationError(cause, `${cure}, and run  ${command} --undo`);

/** The fleet may have changed since it has grown, and the machine's file has not. */
function requireSameComponents(growth: Growth): void {
  const { single, folder, grown } = growth;
  const { host, path, file } = single.origin;
  const directories = directoriesOn(host, grown);
  const moved = databasesOf(single.origin).find((old) => directories.get(old.name) !== directoryOf(old));
  if (moved !== undefined)
    throw unfinished(
      growth,
      `${path} would start ${moved.name} from ${directoryOf(moved)}, which the fleet does not use on ${host}`,
      `make ${folder.file} and ${host}:${path}.before-growing agree, deploy that`,
    );
  const added = grown.components.find(({ name }) => file.components.every((old) => old.name !== name));
  if (added !== undefined)
    throw unfinished(
      growth,
      `${path} lacks ${added.name}`,
      `add it to ${host}:${path}.before-growing, or take it out of ${folder.file}`,
    );
}

/** The programs go on serving. It changes what is deployed, because the folder may have edits that are not. */
async function removeReplicas(growth: Growth, copies: readonly Copy[]): Promise<void> {
  const { single, first, folder, options } = growth;
  await requirePrimaries(growth, copies);
  const text = withoutReplicas(single.origin, growth.record === undefined ? folder.text : deployedText(growth));
  const read = parseReknitFile(text, folder.configDir);
  const isSame =
    read.ok && databasesOf(single.origin).every((old) => directoriesOn(first.name, read.file).get(old.name) === directoryOf(old));
  if (!isSame) throw unfinished(growth, `the fleet does not run what ${folder.file} declares`, 'run  reknit apply --fleet');
  if (!(await deploy(growth, { ...folder, text }))) throw unfinished(growth, 'the fleet has not removed its replicas');
  await requirePrimaries(growth, copies);
  for (const { host, directory } of copies) {
    const word = shellWord(directory);
    // A link must stay where it is, like a mount point.
    const move = `aside=${word}.undone-$(date +%Y%m%dT%H%M%S); [ ! -L ${word} ]; mv -T ${word} "$aside"; echo "$aside"`;
    const { code, output } = await host.shell.attempt(move);
    if (code !== 0) throw unfinished(growth, `${host.name}: ${directory} cannot be renamed`, 'move its content away');
    options.onStep('done', `${host.name}: its copy is now ${output}; delete that when you no longer need it`);
  }
}

/** An edit of the folder that is not deployed would hide an instance from the search for copies. */
async function requireNoReplica(growth: Growth): Promise<void> {
  const { single, first, folder } = growth;
  const names = databasesOf(single.origin).map(({ name }) => name);
  const conditions = await conditionsOn(first);
  const other = conditions
    .flatMap(({ kind, name, roles = [] }) => (kind === 'component' && names.includes(name) ? roles : []))
    .find(({ host }) => host !== first.name);
  if (other !== undefined)
    throw unfinished(
      growth,
      `${other.subject} is on ${other.host}, and has no data where ${folder.file} expects them`,
      'run  reknit apply --fleet',
    );
}

async function requirePrimaries(growth: Growth, copies: readonly Copy[]): Promise<void> {
  const { first } = growth;
  const conditions = await conditionsOn(first);
  for (const { name, host, directory } of copies) {
    const { roles = [], state } = conditions.find(({ id }) => id === `component/${name}`) ?? {};
    const primary = roles.find(({ role }) => role === 'primary');
    if (primary?.host === first.name && (state === 'ok' || state === 'degraded')) continue;
    throw unfinished(
      growth,
      `${host.name}:${directory} may have writes that ${first.name} lacks, because no primary of ${name} serves on ${first.name}`,
      primary === undefined || primary.host === first.name
        ? `let the fleet serve it (see  reknit why ${name} )`
        : `run  reknit switchover ${name} --to ${first.name}  on a host`,
    );
  }
}
