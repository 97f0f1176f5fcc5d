// Gives the driver the services that the watch has found, beside the declared components. Rollouts see only the latter, so a service
// that comes or goes makes no revision, and the hosts of a fleet still declare the same.
import { isDeepStrictEqual } from 'node:util';
import { messageOf } from '@reknit/base';
import { discovers, subjectsOf } from '@reknit/config';
import type { ProcessComponent } from '@reknit/kinds';
import type { FoundService } from '@reknit/owners';
import type { ComponentDriver } from '@reknit/programs';
import type { InstanceDrift } from '@reknit/rollout';
import type { Runtime } from '@reknit/runtime';
import type { Specification } from '../desired/specification.js';
import { type FoundRecord, foundComponents, readFound, writeFound } from './found-services.js';

interface FoundComponentsOptions extends Pick<Runtime, 'log'> {
  readonly dataDir: string;
  /** This host's name in its fleet. */
  readonly host: string | undefined;
  readonly specification: Pick<Specification, 'record'>;
  readonly driver: () => ComponentDriver;
  /** The engine forgets subjects before this returns, and resolves once it has looked for the new ones. */
  readonly refreshSubjects: () => Promise<void>;
}

export class FoundComponents {
  /** The declared components that are in effect, and then the found ones. */
  all: readonly ProcessComponent[];
  readonly #options: FoundComponentsOptions;
  #record: FoundRecord;
  #declared: readonly ProcessComponent[];
  #found: readonly ProcessComponent[];
  #isSaved = true;

  constructor(declared: readonly ProcessComponent[], options: FoundComponentsOptions) {
    this.#options = options;
    this.#record = readFound(options.dataDir);
    this.#declared = declared;
    this.#found = this.#select(declared);
    this.all = [...declared, ...this.#found];
  }

  get services(): readonly FoundService[] {
    return this.#record.services;
  }

  get components(): readonly ProcessComponent[] {
    return this.#found;
  }

  get firstLook(): { isPending(): boolean; end(): void } {
    const { specification } = this.#options;
    return {
      isPending: () => discovers(specification.record.declaration.watch) && this.#record.hasListedProblems !== true,
      end: () => this.#save({ ...this.#record, hasListedProblems: true }),
    };
  }

  /** Takes the result of a look, and resolves once the engine has followed it. */
  async take(services: readonly FoundService[]): Promise<void> {
    if (!this.#isSaved || !isDeepStrictEqual(services, this.services)) this.#save({ ...this.#record, services });
    if (isDeepStrictEqual(this.#select(this.#declared), this.#found)) return;
    this.#declare(this.#declared);
    await this.#options.refreshSubjects();
  }

  /** The driver as a rollout sees it. */
  rolloutDriver(): ComponentDriver {
    const driver = this.#options.driver();
    const own: Pick<ComponentDriver, 'declare' | 'drift'> = {
      declare: (declared) => this.#declare(declared),
      drift: (declared) => this.#withoutFound(driver.drift(declared)),
    };
    return Object.assign(Object.create(driver), own);
  }

  /** To a rollout, a component that takes the place of a found one is new. */
  #withoutFound(drift: readonly InstanceDrift[]): readonly InstanceDrift[] {
    const found = new Set(this.#found.flatMap(subjectsOf));
    return drift.flatMap((each) =>
      found.has(each.subject) ? (each.presence === 'surplus' ? [] : { ...each, presence: 'added' }) : each,
    );
  }

  #select(components: readonly ProcessComponent[]): readonly ProcessComponent[] {
    const { specification, host } = this.#options;
    const { declaration, previous } = specification.record;
    return foundComponents({ components, previous, watch: declaration.watch, host }, this.services);
  }

  /** A subject that stands for the same service before and after keeps its supervisor, and so its incident. */
  #declare(declared: readonly ProcessComponent[]): void {
    const driver = this.#options.driver();
    const found = this.#select(declared);
    const all = [...declared, ...found];
    const keyOf = (each: ProcessComponent): string => [...subjectsOf(each), each.unit, each.container].join(' ');
    const [kept, foundNames] = [new Set(all.map(keyOf)), new Set(found.map(({ name }) => name))];
    const gone = this.all.filter((old) => !kept.has(keyOf(old)) && (this.#found.includes(old) || foundNames.has(old.name)));
    // A name that passes to something else must not take the supervisor along.
    if (gone.some((old) => all.some(({ name }) => name === old.name))) {
      driver.declare(this.all.filter((each) => !gone.includes(each)));
      driver.forget(gone.flatMap(subjectsOf));
      void this.#options.refreshSubjects();
    }
    driver.declare(all);
    driver.forget(gone.flatMap(subjectsOf));
    [this.#declared, this.#found, this.all] = [declared, found, all];
  }

  /** A full disk must not keep the watch from a new service. The next look tries again. */
  #save(record: FoundRecord): void {
    const { dataDir, log } = this.#options;
    this.#record = record;
    try {
      writeFound(dataDir, record);
      this.#isSaved = true;
    } catch (error) {
      if (this.#isSaved) log.log('warn', `cannot save the list of services (${messageOf(error)}); trying again`);
      this.#isSaved = false;
    }
  }
}
