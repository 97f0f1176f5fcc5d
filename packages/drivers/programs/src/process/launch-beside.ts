// Prepares a command that an operator runs beside an instance. It carries none of the instance's marks, so no agent takes it for one of
// its processes.
import { join } from 'node:path';
import { ownValue } from '@reknit/base';
import { subjectsOf } from '@reknit/config';
import { type ClientCommand, isReplicatedKind } from '@reknit/databases';
import type { ProcessComponent } from '@reknit/kinds';
import type { Inherit } from '@reknit/launch';
import { instantiate, type Launch, prepareLaunch } from '@reknit/launch';
import type { Disk } from '@reknit/runtime';
import { KINDS } from '../kinds/built-in.js';
import { PortAssignments } from './port-assignments.js';

export interface CommandBeside extends Omit<Launch['options'], 'env'> {
  readonly words: readonly string[];
  /** It is complete. */
  readonly env: NodeJS.ProcessEnv;
}

interface Place {
  readonly disk: Disk;
  /** The agent's directory for its components. */
  readonly directory: string;
}

interface Surroundings extends Place {
  readonly command: ClientCommand;
  /** Returns the agent's variables, to which those of the command are added. */
  readonly inherit?: Inherit;
}

function instanceOf(declared: ProcessComponent, name: string, { disk, directory }: Place) {
  const component = { ...declared, instances: Math.max(1, declared.instances) };
  const subjects = subjectsOf(component);
  const ports = new PortAssignments(component, disk, join(directory, `${component.name}.places.json`));
  const instance = instantiate(component, ports.of(subjects.includes(name) ? name : subjects[0]!));
  const { options } = prepareLaunch(instance);
  const kind = ownValue(KINDS, component.driver);
  const database = isReplicatedKind(kind) ? kind.replication : undefined;
  const self = component.replication?.peers.find(({ subject }) => subject === instance.subject);
  return { instance, options, database, to: self && { self, settings: instance.target?.settings, launch: () => options } };
}

/** Reads the files of the first instance on this host. @throws like `launchBeside` */
export function unreplicatedInFiles(declared: ProcessComponent, place: Place): readonly string[] {
  const { database, to } = instanceOf(declared, declared.name, place);
  return (to && database?.unreplicatedInFiles?.(to)) ?? [];
}

function prepare(declared: ProcessComponent, name: string, { command: given, inherit, ...place }: Surroundings) {
  const { instance, options, database, to } = instanceOf(declared, name, place);
  const command = { ...given, inherited: { ...inherit?.({ ...instance, ids: options.ids }), ...given.inherited } };
  const { words, inherited } = (to && database?.connect?.(command, to)) || command;
  return {
    findLogin: async () => to && (await database?.findLogin?.(to)),
    commandWith: (login?: NodeJS.ProcessEnv): CommandBeside => ({
      ...options,
      words,
      env: { ...inherited, ...login, PWD: options.cwd, ...options.env },
    }),
  };
}

/**
 * @param name one of its instances; any other name stands for the first, even if the component is scaled to 0
 * @throws with cause and cure, when the user or an env file is not usable
 */
export const launchBeside = (declared: ProcessComponent, name: string, surroundings: Surroundings): CommandBeside =>
  prepare(declared, name, surroundings).commandWith();

/** Works like `launchBeside`, but also gets into a database that lacks its declared password. If none is found, the client says why. */
export async function logInBeside(declared: ProcessComponent, name: string, surroundings: Surroundings): Promise<CommandBeside> {
  const { findLogin, commandWith } = prepare(declared, name, surroundings);
  return commandWith(await findLogin().catch(() => undefined));
}
