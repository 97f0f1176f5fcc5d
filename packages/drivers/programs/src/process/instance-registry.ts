// The instances of all components, and how they follow a new declaration. An instance keeps the declaration that it was started with
// until its next start, unless only the agent reads what has changed. A file for each instance carries that over the agent's end.
//
// A running instance without such a file, as version 0.1 leaves them, is taken to run what is declared now.

import { join } from 'node:path';
import { subjectsOf } from '@reknit/config';
import { ownOutputFrom, PathNotices } from '@reknit/examine';
import type { ProcessComponent } from '@reknit/kinds';
import type { InstanceSlot } from '@reknit/launch';
import { keep, PROCESS, readStateFile, recordWith } from '@reknit/linux';
import type { SubjectNotice } from '@reknit/model';
import {
  isBalancer,
  isFront,
  LIST_VARIABLE,
  listPathOf,
  PATHS_VARIABLE,
  pathsFileOf,
  RECORD_VARIABLE,
  receiptPathOf,
} from '@reknit/proxy';
import type { InstanceDrift } from '@reknit/rollout';
import { DiskError, type ProcessIdentity, type Runtime } from '@reknit/runtime';
import * as v from 'valibot';
import { ChangeHistory } from './change-history.js';
import { changedFields, databaseUpdate } from './changed-fields.js';
import {
  digestOfStartPasswords,
  hasNothingNew,
  passwordVariablesOf,
  readVariables,
  type TakenVariables,
} from './database-passwords.js';
import { type Declaration, declarationAt, type ManagedInstance, nextDeclaration } from './managed-instance.js';
import { PortAssignments } from './port-assignments.js';
import type { ProcessPlatform } from './process-platform.js';

const START_RECORD = recordWith<StartRecord>({
  component: v.object({}),
  place: v.object({}),
  process: PROCESS,
  files: v.object({}),
});

export interface InstanceRegistryOptions {
  readonly runtime: Pick<Runtime, 'clock' | 'disk' | 'log' | 'processes'>;
  readonly platform: Pick<ProcessPlatform, 'modifiedAt' | 'digestOf'>;
  /** The directory for port assignments, change histories and start records. */
  readonly directory: string;
}

type StartRecord = Pick<ManagedInstance, 'component' | 'place' | 'outputFrom'> & NonNullable<ManagedInstance['started']>;

export class InstanceRegistry {
  readonly #options: InstanceRegistryOptions;
  readonly #registry: Map<string, ManagedInstance> = new Map();
  readonly #paths: PathNotices;
  #subjects: readonly string[] = [];
  #passwordNames: readonly string[] = [];

  /** @param surplus subjects that are declared no more; those that still run are held until they are forgotten */
  constructor(options: InstanceRegistryOptions, components: readonly ProcessComponent[], surplus: readonly string[]) {
    this.#options = options;
    this.#paths = new PathNotices(options.runtime.clock);
    this.declare(components);
    for (const subject of surplus) if (!this.#registry.has(subject)) this.#addSurplus(subject);
    this.#subjects = [...this.#registry.keys()];
  }

  get bySubject(): ReadonlyMap<string, ManagedInstance> {
    return this.#registry;
  }

  /** Each change creates a new array. */
  get subjects(): readonly string[] {
    return this.#subjects;
  }

  /** @throws DiskError, and then no instance has changed */
  declare(components: readonly ProcessComponent[]): void {
    const declared = components.map((component) => ({ component, shared: this.#sharedBy(component) }));
    this.#passwordNames = passwordNamesIn(components);
    for (const managed of this.#registry.values()) managed.isSurplus = true;
    for (const { component, shared } of declared)
      for (const subject of subjectsOf(component)) {
        const managed = this.#registry.get(subject) ?? this.#add(subject, shared);
        Object.assign(managed, shared, { isSurplus: false });
        const next = nextDeclaration(managed);
        if (managed.started === undefined || fieldDrift(managed, next).outdatedFields.length === 0) Object.assign(managed, next);
        this.#record(managed);
      }
    this.#subjects = [...this.#registry.keys()];
  }

  /** Drops those of these subjects that are declared no more. */
  forget(subjects: readonly string[]): void {
    const { disk } = this.#options.runtime;
    for (const subject of subjects.filter((each) => this.#registry.get(each)?.isSurplus)) {
      const { component } = this.#registry.get(subject)!;
      this.#registry.delete(subject);
      // A later proxy of this name must not begin with addresses that other programs may have by then.
      const list = listPathOf(this.#options.directory, component.name);
      const isListUnused =
        isBalancer(component) && [...this.#registry.values()].every((each) => each.component.name !== component.name);
      for (const path of [
        this.#recordPath(subject),
        pathsFileOf(this.#options.directory, subject),
        ...(isListUnused ? [list, receiptPathOf(list)] : []),
      ])
        this.#bestEffort(subject, () => disk.exists(path) && disk.remove(path));
    }
    this.#subjects = [...this.#registry.keys()];
  }

  /** Returns the drift of every instance that the driver holds or that these components declare. It changes nothing. */
  drift(components: readonly ProcessComponent[]): readonly InstanceDrift[] {
    const passwordNames = passwordNamesIn(components);
    const declared = components.flatMap((component) => this.#driftOf(component, passwordNames));
    const surplus = [...this.#registry]
      .filter(([subject]) => !declared.some((each) => each.subject === subject))
      .map(([subject, { component, place }]): InstanceDrift => {
        return { ...NO_DRIFT, subject, component: component.name, presence: 'surplus', port: place.port };
      });
    return [...declared, ...surplus];
  }

  /** Returns how this instance would be started if the component were declared. It changes nothing. */
  planned(subject: string, component: ProcessComponent): Declaration {
    return declarationAt(component, this.#placesOf(component).of(subject));
  }

  /** The digests of its `config` files as they are now, by path. */
  filesOf({ config }: Pick<ProcessComponent, 'config'>): Readonly<Record<string, string>> {
    const { digestOf, modifiedAt } = this.#options.platform;
    return Object.fromEntries(config.map((path) => [path, digestOf?.(path) ?? `${modifiedAt(path)}`]));
  }

  /** The proxy or the sentinel of a database reads its peers from its start record, and the proxy of a program has a list. */
  variablesFor({ component, instance }: ManagedInstance): Readonly<Record<string, string>> {
    const { directory } = this.#options;
    if (!isFront(component)) return {};
    const source = isBalancer(component)
      ? { [LIST_VARIABLE]: listPathOf(directory, component.name) }
      : { [RECORD_VARIABLE]: this.#recordPath(instance.subject) };
    return { [PATHS_VARIABLE]: pathsFileOf(directory, instance.subject), ...source };
  }

  /** What a proxy has written about the destinations that it cannot reach. Other instances have none. */
  pathNotices(subject: string): readonly SubjectNotice[] {
    const managed = this.#registry.get(subject);
    if (managed === undefined || !isFront(managed.component)) return [];
    return this.#paths.of(subject, pathsFileOf(this.#options.directory, subject));
  }

  /** Records that this process runs the instance's declaration. @param read its files, if this agent has just started it */
  noteStarted(managed: ManagedInstance, process: ProcessIdentity, read?: StartRecord['files']): void {
    const { started, instance } = managed;
    const isSame = started?.process.pid === process.pid && started.process.startTime === process.startTime;
    const envFiles = isSame ? started.envFiles : this.filesOf({ config: instance.envFiles ?? [] });
    managed.started = {
      process,
      files: read ?? this.filesOf(managed.component),
      envFiles,
      taken: isSame ? started.taken : undefined,
    };
    this.#record(managed);
  }

  /** Records that its process has taken up this declaration or its passwords, or otherwise that it has read its `config` files again. */
  noteReloaded(managed: ManagedInstance, news: Declaration | 'passwords' | undefined): void {
    if (news === 'passwords') this.#notePasswordsSet(managed);
    else if (news !== undefined) this.#record(Object.assign(managed, news));
    else if (managed.started !== undefined) this.noteStarted(managed, managed.started.process);
  }

  noteVerified(components: readonly string[]): void {
    for (const [subject, { changes }] of this.#registry)
      if (components.includes(changes.declared.name)) this.#bestEffort(subject, () => changes.verified());
  }

  #driftOf(component: ProcessComponent, passwordNames: readonly string[]): readonly InstanceDrift[] {
    const assignments = this.#placesOf(component);
    const files = this.filesOf(component);
    return subjectsOf(component).map((subject): InstanceDrift => {
      const managed = this.#registry.get(subject);
      const place = assignments.of(subject);
      const names = { subject, component: component.name, nextPort: place.port };
      if (managed === undefined) return { ...NO_DRIFT, ...names, presence: 'added' };
      const next = managed.changes.inForce(component);
      const read = managed.started?.files ?? {};
      return {
        ...names,
        presence: 'kept',
        ...fieldDrift(managed, { component: next, place }),
        // A file that was not listed at its start counts as read.
        outdatedFiles: component.config.filter((path) => (read[path] ?? files[path]) !== files[path]),
        outdatedEnvFiles: this.#outdatedEnvFiles(managed, next, passwordNames),
        port: managed.place.port,
        isRolledBack: next !== component,
      };
    });
  }

  #outdatedEnvFiles(
    { started, instance }: ManagedInstance,
    component: ProcessComponent,
    passwordNames: readonly string[],
  ): readonly string[] {
    const read = started?.envFiles ?? {};
    const now = this.filesOf({ config: Object.keys(read) });
    const changed = Object.keys(read).filter((path) => read[path] !== now[path]);
    if (changed.length === 0 || started?.taken === undefined) return changed;
    return hasNothingNew({ component, instance }, started.taken, passwordNames) ? [] : changed;
  }

  /** The files are read again while they have nothing new, because more passwords may be declared, and older agents recorded none. */
  #takenBy(managed: ManagedInstance): TakenVariables | undefined {
    const { started, instance, component } = managed;
    if (component.replication === undefined || instance.envFiles === undefined) return undefined;
    if (this.#outdatedEnvFiles(managed, component, this.#passwordNames).length > 0) return started?.taken;
    return readVariables(managed, [...(started?.taken?.except ?? []), ...this.#passwordNames]);
  }

  /** The files may later be changed back, and then still differ from what the server has. */
  #notePasswordsSet(managed: ManagedInstance): void {
    const { started } = managed;
    if (started?.taken === undefined) return;
    const taken = { ...started.taken, passwords: digestOfStartPasswords(managed) };
    const isCurrent = hasNothingNew(managed, taken, this.#passwordNames);
    managed.started = {
      ...started,
      taken,
      ...(isCurrent && { envFiles: this.filesOf({ config: managed.instance.envFiles ?? [] }) }),
    };
    this.#record(managed);
  }

  #placesOf(component: ProcessComponent): PortAssignments {
    const { runtime, directory } = this.#options;
    return new PortAssignments(component, runtime.disk, join(directory, `${component.name}.places.json`));
  }

  #sharedBy(component: ProcessComponent): Pick<ManagedInstance, 'changes' | 'assignments'> {
    const { runtime, platform, directory } = this.#options;
    const { disk, clock } = runtime;
    const file = join(directory, `${component.name}.changes.json`);
    const assignments = this.#placesOf(component);
    return { assignments, changes: new ChangeHistory(component, { disk, file, modifiedAt: platform.modifiedAt, clock }) };
  }

  #add(
    subject: string,
    shared: Pick<ManagedInstance, 'changes' | 'assignments'>,
    record = this.#livingRecord(subject),
  ): ManagedInstance {
    const managed: ManagedInstance = {
      ...shared,
      ...declarationAt(record?.component ?? shared.changes.component, record?.place ?? shared.assignments.of(subject)),
      ...(record === undefined ? {} : { started: startIn(record) }),
      isSurplus: false,
      watched: undefined,
      outputFrom: undefined,
      earlierOutputFrom: (record ?? this.#lastRecord(subject))?.outputFrom,
    };
    this.#registry.set(subject, managed);
    return managed;
  }

  #addSurplus(subject: string): void {
    const record = this.#livingRecord(subject);
    if (record === undefined) return;
    const sibling = [...this.#registry.values()].find(({ component }) => component.name === record.component.name);
    const { changes, assignments } = sibling ?? this.#sharedBy(record.component);
    this.#add(subject, { changes, assignments }, record).isSurplus = true;
  }

  #recordPath(subject: string): string {
    return join(this.#options.directory, `${subject}.started.json`);
  }

  #lastRecord(subject: string): StartRecord | undefined {
    return readStateFile(this.#options.runtime.disk, this.#recordPath(subject), START_RECORD);
  }

  #livingRecord(subject: string): StartRecord | undefined {
    const record = this.#lastRecord(subject);
    return record !== undefined && this.#options.runtime.processes.state(record.process) !== 'gone' ? record : undefined;
  }

  #record(managed: ManagedInstance): void {
    const { started, component, place, instance } = managed;
    if (started === undefined) return;
    const unlisted = component.config.filter((path) => started.files[path] === undefined);
    const files = { ...this.filesOf({ ...component, config: unlisted }), ...started.files };
    managed.started = { ...started, files, taken: this.#takenBy(managed) };
    const record: StartRecord = { ...managed.started, component, place, outputFrom: ownOutputFrom(managed) };
    this.#bestEffort(instance.subject, () => keep(this.#options.runtime.disk, this.#recordPath(instance.subject), record));
  }

  /** A full disk must not prevent a start. */
  #bestEffort(subject: string, write: () => unknown): void {
    try {
      write();
    } catch (error) {
      if (!(error instanceof DiskError)) throw error;
      this.#options.runtime.log.log('debug', `the declaration that ${subject} runs cannot be saved: ${error.message}`);
    }
  }
}

const passwordNamesIn = (components: readonly ProcessComponent[]): readonly string[] =>
  components.flatMap((each) => passwordVariablesOf(each));

const startIn = ({
  component: _,
  place: __,
  outputFrom: ___,
  ...started
}: StartRecord): NonNullable<ManagedInstance['started']> => started;

const NO_DRIFT = {
  outdatedFields: [],
  outdatedFiles: [],
  outdatedEnvFiles: [],
  port: undefined,
  nextPort: undefined,
  isRolledBack: false,
} as const;

function fieldDrift(
  managed: ManagedInstance,
  next: Pick<Declaration, 'component'> & { readonly place: InstanceSlot },
): Pick<InstanceDrift, 'outdatedFields' | 'update'> {
  const fields = changedFields(managed.component, next.component).filter(({ cost }) => cost !== 'refresh');
  if (managed.place.port !== next.place.port) fields.push({ name: 'ports', cost: 'restart' });
  const outdatedFields = fields.map(({ name }) => name);
  const update = fields.length === 0 ? undefined : databaseUpdate(managed.component, next.component);
  if (update === undefined) return { outdatedFields };
  return { outdatedFields, update: update === 'reload' && fields.some(({ cost }) => cost === 'restart') ? 'restart' : update };
}
