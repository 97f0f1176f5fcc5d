// `reknit grow`: an empty fleet takes over the deployment of one of its machines, in two rollouts. The first adopts the databases where they
// lie and starts the programs, on that machine alone. It makes no copy, so its time does not depend on a copy's, and the machine can simply
// start again if it fails. The machine leads that itself, in takeover.ts. The second adds the other hosts while the programs serve.
//
// Each run begins with the stage that the machine has recorded, so any folder of the fleet can continue what another has begun.
import { rmSync } from 'node:fs';
import { isLedByMachine, whyUnfinished } from '../cluster/deployment/growth-record.js';
import { invalidError, OperationError } from '../common/operation-error.js';
import { type Problem, problemOf } from '../install/check-network.js';
import { envFilesOn, readOwnedFile, writeOwnedFile } from '../install/env-files.js';
import { areEquivalent, readLogin, withDeclarationOf, YAML } from '../install/fleet-folder.js';
import { Ssh } from '../install/ssh.js';
import { findMissingPrograms, findProblems } from './checks.js';
import { pinnedIn, warningsOf } from './declaration.js';
import { draftFilesOf, updateDraft } from './draft.js';
import {
  componentNamesIn,
  deploy,
  type Fleet,
  type GrowOptions,
  type Growth,
  installedOn,
  newRecord,
  openFleet,
  orderMachine,
  readGrowth,
  reopen,
  requireAllHosts,
  requireMajority,
  takenOver,
} from './fleet.js';
import { forgetGrowth, giveBack } from './give-back.js';
import { findLosses } from './losses.js';
import { findOtherReleases } from './other-releases.js';

export interface Grown {
  /** After `refused` nothing was stopped. */
  readonly outcome: 'prepared' | 'refused' | 'grown' | 'undone';
  /** The file that has the fleet's declaration. */
  readonly file: string;
  readonly problems: readonly Problem[];
  readonly warnings: readonly string[];
  /** What the operator must still do. */
  readonly next: readonly string[];
}

const NOTHING = { problems: [], warnings: [] };

/** @throws OperationError */
export async function growFleet(dir: string, options: GrowOptions): Promise<Grown> {
  using ssh = new Ssh(readLogin(dir), options.askPassword);
  let fleet = await openFleet(ssh, dir, options);
  if (options.prepare) refuseBegun(fleet);
  if (isLedByMachine(fleet.record?.stage)) {
    fleet = await orderMachine(fleet, 'go-on');
    if (!options.undo) refuseFailed(fleet);
  }
  if (options.undo) return await undo(fleet);
  if (fleet.record?.stage === 'given-back') fleet = await forgetGrowth(fleet);
  if (fleet.record === undefined) {
    const { growth, result } = await prepare(fleet);
    if (result.outcome === 'refused' || options.prepare) return result;
    await Promise.all(growth.hosts.map(async (host) => (await reopen(host, growth.folder)).grantAccess('keep')));
    fleet = await orderMachine(fleet, newRecord(fleet, 'taking-over', growth.folder.text));
    refuseFailed(fleet);
  }
  return await finish(fleet);
}

function refuseBegun({ record, present, options }: Fleet): void {
  if (record === undefined || record.stage === 'given-back') return;
  const grown = [
    `the fleet has taken ${options.path} over already`,
    `edit ${present.file}, and run  reknit apply --fleet`,
  ] as const;
  throw invalidError(...(whyUnfinished(record) ?? grown));
}

/** The record stays, so that `status` tells the failure in any terminal. */
function refuseFailed({ record, first, single, draftFile, command }: Fleet): void {
  if (record?.stage !== 'given-back') return;
  if (record.failure === undefined)
    throw new OperationError(`${command} --undo  was under way, and has ended`, 'run that again to finish it, or this to grow');
  const again = `correct that in ${draftFile} or on the hosts, and run this again`;
  throw new OperationError(
    `the fleet has not taken over (${record.failure}), and ${first.name} ${record.isBack ? 'runs on its own again' : 'has not started again'}`,
    record.isBack ? again : `${single.howToStart} ; then ${again}`,
  );
}

async function undo(found: Fleet): Promise<Grown> {
  const { record, single, draftFile: file } = found;
  if (record === undefined && !single.isRetired) requireEmpty(found);
  else await forgetGrowth(record?.stage === 'given-back' ? found : await giveBack(found));
  const next = [...(await single.adviceOnBackups()), `If it does not run, ${single.howToStart}`];
  return { ...NOTHING, file, outcome: 'undone', next };
}

async function prepare(fleet: Fleet): Promise<{ readonly growth: Growth; readonly result: Grown }> {
  const { draftFile: file, single, command, options } = fleet;
  requireAllHosts(fleet);
  if (!single.isRetired) requireEmpty(fleet);
  const overwritten = await updateDraft(fleet);
  const growth = readGrowth(fleet, file);
  const missing = single.isRetired ? [] : await findMissingPrograms(growth);
  const refused = { file, warnings: [], outcome: 'refused', next: [] } as const;
  if (missing.length > 0) return { growth, result: { ...refused, problems: [...overwritten, ...missing] } };
  const unwritten = await bringEnvFiles(growth);
  options.onStep('begun', 'checking the hosts');
  const found = await Promise.all([findOtherReleases(growth), findLosses(growth), findProblems(growth)]);
  const result = { ...refused, problems: [...overwritten, ...unwritten, ...found.flat()], warnings: warningsOf(single.origin) };
  if (result.problems.length > 0) return { growth, result };
  const next = [...adviceOnFiles(growth), `Read ${file}, and then run  ${command}`];
  return { growth, result: { ...result, outcome: 'prepared', next } };
}

/** A takeover that fails must have nothing else to undo. */
function requireEmpty({ present, hosts }: Fleet): void {
  const names = new Set([present.text, ...hosts.map(installedOn)].flatMap(componentNamesIn));
  if (names.size > 0)
    throw invalidError(
      `the fleet has components already: ${[...names].join(', ')}`,
      `only an empty one takes a machine over; to change what runs, edit ${present.file} and run  reknit apply --fleet`,
    );
}

function adviceOnFiles({ grown, first, hosts }: Growth): readonly string[] {
  const names = pinnedIn(grown).join(', ');
  if (names === '' || hosts.length === 1) return [];
  const cure = 'To let one move, give it more  hosts  and  files: shared  or  files: disposable';
  return [`Only ${first.name} runs ${names}, which may keep files there. ${cure}`];
}

/** The single machine has the files that work. `reknit install` ships those of the configuration directory. */
async function bringEnvFiles({ folder, grown, first, hosts, options: { onStep } }: Growth): Promise<readonly Problem[]> {
  const problems: Problem[] = [];
  for (const host of hosts.filter((each) => each !== first))
    for (const path of envFilesOn(host.name, grown).filter((each) => !each.startsWith(`${folder.configDir}/`))) {
      const [original, copy] = await Promise.all([readOwnedFile(first, path), readOwnedFile(host, path)]);
      if (original === undefined || copy?.content.equals(original.content) === true) continue;
      await writeOwnedFile(host, original).then(
        () => onStep('done', `${host.name}: ${path} is copied${copy ? `, and the former one is ${path}.edited-TIME` : ''}`),
        (error: unknown) => problems.push(problemOf(host.name, error)),
      );
    }
  return problems;
}

/** After the growth this deploys nothing, because the folder may be older than what runs. */
async function finish(fleet: Fleet): Promise<Grown> {
  const { record, first, single, options } = fleet;
  const growth = takenOver(fleet);
  const { file, text } = growth.folder;
  for (const path of draftFilesOf(fleet)) rmSync(path, { force: true });
  if (record?.stage === 'copying') await addReplicas(growth);
  else if (!isInstalled(text, installedOn(first)) || (await first.differenceFrom(YAML)) !== undefined)
    throw new OperationError(
      `the fleet has taken ${options.path} over already, and ${file} differs from what is deployed`,
      'compare them with  reknit apply --fleet --dry-run',
    );
  const unit = `If a unit of ${single.origin.user} has started ${options.path} on ${options.host}, disable it.`;
  return { ...NOTHING, file, outcome: 'grown', next: [unit] };
}

const isInstalled = (text: string, installed: string): boolean => areEquivalent(withDeclarationOf(text, installed), installed);

/** A host that is away catches up by itself, so it does not keep the growth from ending. */
async function addReplicas(found: Growth): Promise<void> {
  requireMajority(found);
  const growth = found.record?.isAlone ? await orderMachine(found, { ...found.record, isAlone: false }) : found;
  const [{ folder }, { first, record, command, options }] = [found, growth];
  options.onStep('done', `the fleet has taken over; deploying all of ${folder.file}, with the replicas`);
  const isEverywhere = await deploy(growth, folder);
  if (!isEverywhere && !isInstalled(folder.text, installedOn(await reopen(first, folder))))
    throw new OperationError(
      `the fleet has taken over from ${first.name}, but does not run all of ${folder.file}`,
      `correct that, and run this again; or go back with  ${command} --undo`,
    );
  await orderMachine(growth, { ...record!, stage: 'grown', text: folder.text });
  if (!isEverywhere)
    throw new OperationError(`the fleet has grown, but not every host runs its part of ${folder.file}`, 'see  reknit status');
}
