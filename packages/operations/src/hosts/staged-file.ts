// The reknit.yaml of a change of hosts. It is edited and deployed twice, and must bring nothing but the hosts along.
import { accessSync, constants, realpathSync, statSync } from 'node:fs';
import { dirname } from 'node:path';
import { isDeepStrictEqual } from 'node:util';
import { type Change, hostsOf, type Roster } from '@reknit/host/agent';
import { parseReknitFile, type ReknitFile, readReknitText } from '@reknit/host/components';
import type { ProcessComponent } from '@reknit/kinds';
import { isFront } from '@reknit/proxy';
import { replaceNodeFile } from '@reknit/runtime/node';
import { withRecordedNames } from '../cluster/databases/instance-names.js';
import { applyReadFile, type ChangeOptions, type ChangeResult } from '../cluster/deploy/apply.js';
import { refuseOtherCluster, requireSameFleet } from '../cluster/deploy/fixed-settings.js';
import { deploymentIn } from '../cluster/deployment/deployment.js';
import { invalidError, OperationError, systemReason } from '../common/operation-error.js';
import { areEquivalent } from '../install/fleet-folder.js';
import { type HostChange, stagesOf } from './request.js';

type Stage = keyof ReturnType<typeof stagesOf>;

/** The causes that other hosts alone can give to a change. */
const OF_HOSTS = /^(hosts|host .*|replication|upstreams|instances|digest)$/;

/** Keeps the link that may lead to the file, and its mode. @throws OperationError */
export function saveText(path: string, text: string): void {
  writing(
    path,
    (real) => areEquivalent(readReknitText(real), text) || replaceNodeFile(real, text, { mode: statSync(real).mode & 0o777 }),
  );
}

function writing(path: string, write: (real: string) => unknown): void {
  try {
    write(realpathSync(path));
  } catch (error) {
    throw new OperationError(`cannot write ${path}: ${systemReason(error)}`, 'check the path and its permissions');
  }
}

export class StagedFile {
  readonly path: string;
  readonly files: Readonly<Record<Stage, ReknitFile>>;
  readonly #texts: Readonly<Record<Stage, string>>;
  readonly #dataDir: string;
  readonly #change: HostChange;
  readonly #by: string;

  /** @throws OperationError if a stage would not be a valid file */
  constructor({ path, dataDir, by }: Record<'path' | 'dataDir' | 'by', string>, change: HostChange) {
    const parse = (text: string): ReknitFile => {
      const read = parseReknitFile(text, dirname(path));
      if (read.ok) return read.file;
      const { path: field, text: problem } = read.problems[0]!;
      throw invalidError(`with the changed hosts, ${field} ${problem}`, `correct the command, or that field in ${path}`);
    };
    this.path = path;
    this.#dataDir = dataDir;
    this.#change = change;
    this.#by = by;
    this.#texts = stagesOf(readReknitText(path), change);
    this.files = { both: parse(this.#texts.both), final: parse(this.#texts.final) };
  }

  /** Refuses a file that differs from what runs in more than the two hosts. @throws OperationError */
  async check(stage: Stage, { hosts }: Roster, running: readonly ProcessComponent[]): Promise<void> {
    const { old, added } = this.#change;
    const read = this.files[stage];
    const { layout, config } = deploymentIn(this.#dataDir);
    const byName = (all: Roster['hosts']) => Object.fromEntries(all.map(({ name, address }) => [name, address]));
    const wanted = [...hosts, ...(added ? [added] : [])].filter(({ name }) => name !== old?.name);
    if (!isDeepStrictEqual(this.files.final.fleet!.hosts, byName(wanted))) throw this.#differs('fleet.hosts');
    refuseOtherCluster(read, layout);
    requireSameFleet({ ...read, fleet: { ...read.fleet!, hosts: byName(hosts) } }, layout, config);
    const kept = (component: ProcessComponent): unknown => {
      const names = hostsOf(component).filter((name) => name !== added?.name && (stage === 'both' || name !== old?.name));
      return [names.toSorted(), { ...component.replication, peers: [], adopt: '', neverPromote: [] }];
    };
    for (const component of read.components) {
      const present = running.find(({ name }) => name === component.name) ?? component;
      if (!isDeepStrictEqual(kept(present), kept(component)))
        throw this.#differs(`the hosts or the replication of ${component.name}`);
    }
    const isForeign = ({ kind, component, causes }: Change): boolean =>
      !running.some((each) => each.name === component && isFront(each)) &&
      !(kind === 'refreshed' && causes.every((cause) => OF_HOSTS.test(cause)));
    // An undeployed edit of a database is refused below. Its preview must not ask for a `--confirm`, which this command lacks.
    const confirm = running.map(({ name }) => name);
    const foreign = (await this.#apply(stage, { dryRun: true, confirm })).changes.find(isForeign);
    if (foreign !== undefined) {
      const { component = 'a setting', kind, causes } = foreign;
      const hint = causes.includes('cwd') ? ', and relative paths need the file in the same folder on all hosts' : '';
      throw this.#differs(`${component} would be ${kind}${causes.length === 0 ? '' : ` for ${causes.join(', ')}`}${hint}`);
    }
    writing(this.path, (real) => accessSync(dirname(real), constants.W_OK));
  }

  /** @throws OperationError */
  async deploy(stage: Stage): Promise<void> {
    saveText(this.path, this.#texts[stage]);
    const { rollout } = await this.#apply(stage, { dryRun: false });
    if (rollout === undefined || rollout.phase === 'applied') return;
    const failed = rollout.steps?.find(({ outcome }) => outcome === 'failed');
    throw new OperationError(
      `revision ${rollout.revision} has failed${failed ? ` at ${failed.subject}: ${failed.detail}` : ''}`,
      'see  reknit history',
    );
  }

  async #apply(stage: Stage, how: Pick<ChangeOptions, 'dryRun' | 'confirm'>): Promise<ChangeResult> {
    const deployment = deploymentIn(this.#dataDir);
    const site = { dataDir: this.#dataDir, host: deployment.config.gossip!.host!, asks: 'always' } as const;
    const ignore = (): void => undefined;
    const options: ChangeOptions = {
      by: `${this.#by} (change of hosts)`,
      ...how,
      fleet: true,
      onPlanned: ignore,
      onProgress: ignore,
      onAgentLost: ignore,
    };
    return await applyReadFile(await withRecordedNames(this.files[stage], site), deployment, options);
  }

  #differs(what: string): OperationError {
    return invalidError(
      `${this.path} differs from what the fleet runs (${what})`,
      'declare there what runs, or deploy it first with  reknit apply --fleet',
    );
  }
}
