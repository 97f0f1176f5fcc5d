// Stores the record of the rollouts in the agent's configuration file, and tells whoever follows a rollout of each change.

import { realpathSync } from 'node:fs';
import { attempt } from '@reknit/base';
import { say } from '@reknit/base/codes';
import type { ProcessComponent } from '@reknit/kinds';
import type { DeployedRelease } from '@reknit/model';
import type { Progress, Rollout, RolloutJournal, RolloutRecord, WithdrawnRelease } from '@reknit/rollout';
import type { Clock } from '@reknit/runtime';
import type { AgentConfig } from '../agent-config.js';
import { AgentError } from '../agent-error.js';
import { digestOfSource, updateConfigFile } from './config-file.js';
import { noteInHistory } from './history.js';
import { rememberDeclared } from './instance-names.js';
import { type NamedRelease, type Release, releaseOf, releasesOf } from './releases.js';
import type { Declaration } from './rollout.js';
import { withdrawnAfter, withdrawnIn } from './withdrawn.js';

export interface RolloutReport extends Progress {
  /** It rises with each change of this report and starts again with each agent process. */
  readonly sequence: number;
  /** The revision of the declaration that is in force. */
  readonly revision: number;
  /** The latest rollout. */
  readonly rollout?: Rollout;
  /** The latest rollout of the fleet, if that is another one. */
  readonly ofFleet?: Rollout;
}

/** `leadsTo` is the present target of its link, if that has changed. `insteadOf` names the declared release, if that has failed. */
export type CurrentRelease = NamedRelease & {
  readonly leadsTo?: string | undefined;
  readonly leadsToWithdrawn?: true;
  /** The link is the working directory, so an instance that restarts runs `leadsTo` without a deploy. */
  readonly restartFollowsLink?: true;
  readonly insteadOf?: string;
};

const sharesIn = ({ fleet }: RolloutRecord): string => (fleet?.declaration.shares ?? []).map(({ id }) => id).join();

export class Specification implements RolloutJournal {
  readonly path: string | undefined;
  record: RolloutRecord<Declaration>;
  readonly #clock: Clock;
  readonly #dataDir: string;
  readonly #followers: Set<() => void> = new Set();
  #progress: Progress = {};
  #publishedAt = 0;
  #releases: readonly Release[] = [];
  #sequence = 1;
  readonly #sourcePath: string | undefined;
  /** Names the shares of the fleet's record in the file. */
  #storedShares: string;
  #withdrawn: AgentConfig['withdrawn'];

  /** @param path undefined if the agent may not change its configuration */
  constructor(config: AgentConfig, path: string | undefined, clock: Clock) {
    const { components = [], pages = [], backup, watch, revision = 1, previous, rollout, fleetRecord: fleet } = config;
    this.#clock = clock;
    this.#dataDir = config.dataDir;
    this.path = path;
    const declaration = { components, pages, ...(backup && { backup }), ...(watch && { watch }) };
    this.record = { declaration, revision, previous, rollout, fleet };
    this.#withdrawn = withdrawnIn(config);
    this.#sourcePath = config.source?.path;
    this.#storedShares = sharesIn(this.record);
    if (path !== undefined) this.#releases = noteInHistory(path, this.record, clock.wall());
    rememberDeclared(this.#dataDir, this.record);
  }

  get declaration(): Declaration {
    return this.record.declaration;
  }

  get report(): RolloutReport {
    const { revision, rollout, fleet } = this.record;
    const ofFleet = rollout?.isOfFleet === true ? undefined : fleet?.rollout;
    const { leftMs, ...progress } = this.#progress;
    const left = leftMs === undefined ? {} : { leftMs: Math.max(0, Math.round(leftMs + this.#publishedAt - this.#clock.now())) };
    return { sequence: this.#sequence, revision, ...(rollout && { rollout }), ...(ofFleet && { ofFleet }), ...progress, ...left };
  }

  /** The releases that this host runs, and those of the components that run only on others. */
  releases(inForce: readonly ProcessComponent[]): readonly CurrentRelease[] {
    // The agent's configuration has checked each share.
    const ofFleet = (this.record.fleet?.declaration.shares ?? []).flatMap(({ components }) => components) as ProcessComponent[];
    const undone = inForce.flatMap((each) => (each.fallBack ? { ...each, release: each.fallBack.release } : []));
    const declared = releasesOf(undone, this.#releases);
    return releasesOf([...ofFleet, ...inForce], this.#releases).map((release) => {
      const { component, link, path } = release;
      const failed = declared.find((each) => each.component === component && each.path !== path);
      if (failed !== undefined) return { ...release, insteadOf: failed.name };
      const target = link && attempt(() => realpathSync(link));
      if (target === path) return release;
      const isWithdrawn = this.#releases.some((each) => each.path === target && each.withdrawn !== undefined);
      const isFollowed = inForce.some(({ name, cwd }) => name === component && cwd === link);
      return {
        ...release,
        leadsTo: target,
        ...(isWithdrawn && { leadsToWithdrawn: true }),
        ...(isFollowed && { restartFollowsLink: true }),
      };
    });
  }

  /** Returns the withdrawn releases to which these components would return this host. */
  returnsOf(components: readonly ProcessComponent[]): readonly WithdrawnRelease[] {
    return releasesOf(components, this.#releases).flatMap(({ component, name, path, withdrawn }) => {
      const from = releasesOf(this.declaration.components, this.#releases).find((each) => each.component === component);
      return withdrawn
        ? { component, name, path, withdrawn, from: from && { name: from.name, path: from.path, by: from.by } }
        : [];
    });
  }

  releaseOf(component: ProcessComponent): DeployedRelease | undefined {
    const found = releaseOf(component, this.#releases);
    return found && { name: found.name, by: found.by, at: found.at, revision: found.revision };
  }

  /** Resolves as soon as the report has another sequence than this one. */
  async reportAfter(sequence: number): Promise<RolloutReport> {
    if (sequence === this.#sequence) await new Promise<void>((resolve) => void this.#followers.add(resolve));
    return this.report;
  }

  /** @throws AgentError 'refused' */
  requireWritable(): void {
    if (this.path !== undefined) return;
    throw new AgentError('refused', say('command.own-configuration'));
  }

  write(record: RolloutRecord<Declaration>): void {
    if (this.path === undefined) return;
    const { declaration, revision, previous, rollout, fleet } = record;
    // A revision that only restarts declares nothing, so an edit of the file before it still counts at the next start.
    const path = sharesIn(record) === this.#storedShares ? undefined : this.#sourcePath;
    const { components, pages, backup, watch } = declaration;
    const withdrawn = withdrawnAfter(this.#withdrawn, this.declaration.components, record);
    updateConfigFile(this.path, {
      withdrawn,
      components,
      pages,
      backup,
      watch,
      revision,
      ...(previous && { previous }),
      ...(rollout && { rollout }),
      ...(fleet && { fleetRecord: fleet }),
      ...(path !== undefined && { source: { path, outlived: digestOfSource(path) } }),
    });
    this.#storedShares = sharesIn(record);
    this.#withdrawn = withdrawn;
    this.#releases = noteInHistory(this.path, record, this.#clock.wall());
    rememberDeclared(this.#dataDir, record);
  }

  /** Records other settings of the existing etcd for the next agent. @throws AgentError 'refused' */
  writeStore(store: NonNullable<AgentConfig['store']>): void {
    this.requireWritable();
    updateConfigFile(this.path!, { store });
  }

  /** Records other nodes for the next agent. @throws AgentError 'refused' */
  writeNodes(nodes: Pick<AgentConfig, 'nodes' | 'clientEndpoints'>): void {
    this.requireWritable();
    updateConfigFile(this.path!, nodes);
  }

  publish(record: RolloutRecord<Declaration>, progress: Progress): void {
    this.record = record;
    this.#progress = progress;
    this.#publishedAt = this.#clock.now();
    this.#sequence++;
    for (const follower of this.#followers) follower();
    this.#followers.clear();
  }
}
