// The instances of all components, and how they follow a new declaration. An instance keeps the declaration that it was started with
// until its next start, unless only the agent reads what has changed. A file for each instance carries that over the agent's end.
//
// Surprising: a running instance without such a file, as version 0.1 leaves them, is taken to run what is declared now.
import { join } from 'node:path';
import { DiskError, type ProcessIdentity, type Runtime } from '@reknit/runtime';
import { changedFields } from './changed-fields.js';
import { Changes } from './changes.js';
import { type ProcessComponent, subjectsOf } from './component.js';
import type { Place } from './instantiate.js';
import { keep, readKept } from './kept-file.js';
import { type Declaration, declarationAt, type Member, nextDeclaration } from './member.js';
import { Places } from './places.js';
import type { ProcessPlatform } from './process-platform.js';

/** The difference between one instance and a declaration. */
export interface InstanceDrift {
  readonly subject: string;
  readonly component: string;
  /** `added`: only the declaration has it. `surplus`: only the driver has it. */
  readonly presence: 'added' | 'kept' | 'surplus';
  /** The fields that it takes up only by a restart. */
  readonly outdatedFields: readonly string[];
  /** The `config` files that have changed since it has read them. */
  readonly outdatedFiles: readonly string[];
  /** The env files that have changed since its start. No reload takes them up. */
  readonly outdatedEnvFiles: readonly string[];
  /** The port of its current or last incarnation. */
  readonly port: number | undefined;
  /** The port of its next start. */
  readonly nextPort: number | undefined;
  /** The engine has undone the declared command, and an earlier one runs in its place. */
  readonly isRolledBack: boolean;
}

export interface MembersOptions {
  readonly runtime: Pick<Runtime, 'clock' | 'disk' | 'log' | 'processes'>;
  readonly platform: Pick<ProcessPlatform, 'modifiedAt' | 'digestOf'>;
  /** The directory for port assignments, change histories and start records. */
  readonly directory: string;
}

type StartRecord = Pick<Member, 'component' | 'place'> & NonNullable<Member['started']>;

export class Members {
  readonly #options: MembersOptions;
  readonly #members: Map<string, Member> = new Map();
  #subjects: readonly string[] = [];

  /** @param surplus subjects that are declared no more; those that still run are held until they are forgotten */
  constructor(options: MembersOptions, components: readonly ProcessComponent[], surplus: readonly string[]) {
    this.#options = options;
    this.declare(components);
    for (const subject of surplus) if (!this.#members.has(subject)) this.#addSurplus(subject);
    this.#subjects = [...this.#members.keys()];
  }

  get bySubject(): ReadonlyMap<string, Member> {
    return this.#members;
  }

  /** Each change creates a new array. */
  get subjects(): readonly string[] {
    return this.#subjects;
  }

  /** @throws DiskError, and then no instance has changed */
  declare(components: readonly ProcessComponent[]): void {
    const declared = components.map((component) => ({ component, shared: this.#sharedBy(component) }));
    for (const member of this.#members.values()) member.isSurplus = true;
    for (const { component, shared } of declared)
      for (const subject of subjectsOf(component)) {
        const member = this.#members.get(subject) ?? this.#add(subject, shared);
        Object.assign(member, shared, { isSurplus: false });
        const next = nextDeclaration(member);
        if (member.started === undefined || outdatedFields(member, next).length === 0) Object.assign(member, next);
        this.#record(member);
      }
    this.#subjects = [...this.#members.keys()];
  }

  /** Drops those of these subjects that are declared no more. */
  forget(subjects: readonly string[]): void {
    const { disk } = this.#options.runtime;
    for (const subject of subjects.filter((each) => this.#members.get(each)?.isSurplus)) {
      this.#members.delete(subject);
      const path = this.#recordPath(subject);
      this.#bestEffort(subject, () => disk.exists(path) && disk.remove(path));
    }
    this.#subjects = [...this.#members.keys()];
  }

  /** Returns the drift of every instance that the driver holds or that these components declare. It changes nothing. */
  drift(components: readonly ProcessComponent[]): readonly InstanceDrift[] {
    const declared = components.flatMap((component) => this.#driftOf(component));
    const surplus = [...this.#members]
      .filter(([subject]) => !declared.some((each) => each.subject === subject))
      .map(([subject, { component, place }]): InstanceDrift => {
        return { ...NO_DRIFT, subject, component: component.name, presence: 'surplus', port: place.port };
      });
    return [...declared, ...surplus];
  }

  /** The digests of its `config` files as they are now, by path. */
  filesOf({ config }: Pick<ProcessComponent, 'config'>): Readonly<Record<string, string>> {
    const { digestOf, modifiedAt } = this.#options.platform;
    return Object.fromEntries(config.map((path) => [path, digestOf?.(path) ?? `${modifiedAt(path)}`]));
  }

  /** Records that this process runs the instance's declaration and has read these files. */
  noteStarted(member: Member, process: ProcessIdentity, files: StartRecord['files'] = this.filesOf(member.component)): void {
    const { started, instance } = member;
    const isSame = started?.process.pid === process.pid && started.process.startTime === process.startTime;
    member.started = { process, files, envFiles: isSame ? started.envFiles : this.filesOf({ config: instance.envFiles ?? [] }) };
    this.#record(member);
  }

  #driftOf(component: ProcessComponent): readonly InstanceDrift[] {
    const places = this.#placesOf(component);
    const files = this.filesOf(component);
    return subjectsOf(component).map((subject): InstanceDrift => {
      const member = this.#members.get(subject);
      const place = places.of(subject);
      const names = { subject, component: component.name, nextPort: place.port };
      if (member === undefined) return { ...NO_DRIFT, ...names, presence: 'added' };
      const next = member.changes.inForce(component);
      const read = member.started?.files ?? {};
      return {
        ...names,
        presence: 'kept',
        outdatedFields: outdatedFields(member, { component: next, place }),
        // A file that was not listed at its start counts as read.
        outdatedFiles: component.config.filter((path) => (read[path] ?? files[path]) !== files[path]),
        outdatedEnvFiles: this.#outdatedEnvFiles(member),
        port: member.place.port,
        isRolledBack: next !== component,
      };
    });
  }

  #outdatedEnvFiles({ started }: Member): readonly string[] {
    const read = started?.envFiles ?? {};
    const now = this.filesOf({ config: Object.keys(read) });
    return Object.keys(read).filter((path) => read[path] !== now[path]);
  }

  #placesOf(component: ProcessComponent): Places {
    const { runtime, directory } = this.#options;
    return new Places(component, runtime.disk, join(directory, `${component.name}.places.json`));
  }

  #sharedBy(component: ProcessComponent): Pick<Member, 'changes' | 'places'> {
    const { runtime, platform, directory } = this.#options;
    const { disk, clock } = runtime;
    const file = join(directory, `${component.name}.changes.json`);
    const places = this.#placesOf(component);
    return { places, changes: new Changes(component, { disk, file, modifiedAt: platform.modifiedAt, clock }) };
  }

  #add(subject: string, shared: Pick<Member, 'changes' | 'places'>, record = this.#livingRecord(subject)): Member {
    const member: Member = {
      ...shared,
      ...declarationAt(record?.component ?? shared.changes.component, record?.place ?? shared.places.of(subject)),
      ...(record === undefined ? {} : { started: { process: record.process, files: record.files, envFiles: record.envFiles } }),
      isSurplus: false,
      watched: undefined,
      outputFrom: undefined,
    };
    this.#members.set(subject, member);
    return member;
  }

  #addSurplus(subject: string): void {
    const record = this.#livingRecord(subject);
    if (record === undefined) return;
    const sibling = [...this.#members.values()].find(({ component }) => component.name === record.component.name);
    const { changes, places } = sibling ?? this.#sharedBy(record.component);
    this.#add(subject, { changes, places }, record).isSurplus = true;
  }

  #recordPath(subject: string): string {
    return join(this.#options.directory, `${subject}.started.json`);
  }

  #livingRecord(subject: string): StartRecord | undefined {
    const { disk, processes } = this.#options.runtime;
    const record = readKept(disk, this.#recordPath(subject));
    return isStartRecord(record) && processes.state(record.process) !== 'gone' ? record : undefined;
  }

  #record(member: Member): void {
    const { started, component, place, instance } = member;
    if (started === undefined) return;
    const unlisted = component.config.filter((path) => started.files[path] === undefined);
    member.started = { ...started, files: { ...this.filesOf({ ...component, config: unlisted }), ...started.files } };
    const record: StartRecord = { ...member.started, component, place };
    this.#bestEffort(instance.subject, () => keep(this.#options.runtime.disk, this.#recordPath(instance.subject), record));
  }

  /** A full disk must not prevent a start. */
  #bestEffort(subject: string, write: () => unknown): void {
    try {
      write();
    } catch (error) {
      if (!(error instanceof DiskError)) throw error;
      this.#options.runtime.log.log('debug', `the declaration that ${subject} runs cannot be written down: ${error.message}`);
    }
  }
}

const NO_DRIFT = {
  outdatedFields: [],
  outdatedFiles: [],
  outdatedEnvFiles: [],
  port: undefined,
  nextPort: undefined,
  isRolledBack: false,
} as const;

function outdatedFields(member: Member, next: Pick<Declaration, 'component'> & { readonly place: Place }): readonly string[] {
  const fields = changedFields(member.component, next.component).flatMap(({ name, cost }) => (cost === 'restart' ? [name] : []));
  return member.place.port === next.place.port ? fields : [...fields, 'ports'];
}

/** Only this file writes the record, and it does so atomically. */
const isStartRecord = (value: unknown): value is StartRecord =>
  typeof value === 'object' && value !== null && ['component', 'place', 'process', 'files'].every((key) => key in value);
