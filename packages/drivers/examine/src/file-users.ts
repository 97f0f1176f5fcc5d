// Several programs often run in one folder. A file that merely lies there goes to those that have the best claim to it.
import { basename, extname, resolve } from 'node:path';
import { isBelow, within } from '@reknit/linux';
import { declaredPaths } from './declared.js';
import type { Neighbour } from './dependency-facts.js';
import { kindOf } from './program-kind.js';

export interface FileUser {
  readonly cwd: string;
  /** The files and folders that its declaration names, and its command. */
  readonly declared: readonly string[];
  /** Its settings and the scripts that it starts with, by their paths. */
  readonly texts: ReadonlyMap<string, string>;
  /** It is a stock proxy or database, which reads only what it is told to. */
  readonly isServer: boolean;
}

const NEIGHBOURS_MAX = 16;
/** The texts were read at each program's start, unless a mount hangs. */
const TEXTS_MS_MAX = 100;
const OF_APPLICATIONS = /\.(?:[cm]?js|ts|py|rb|php|pl|sh|jar|class|env)$/;

/** From the weakest to the strongest. */
const CLAIM = { none: 0, server: 1, application: 2, language: 3, named: 4 } as const;

const languageOf = (path: string): string => extname(path).replace(/^\.(?:[cm]js|ts)$/, '.js');

function isMentioned(path: string, texts: FileUser['texts']): boolean {
  const name = basename(path);
  const inFull = new RegExp(`(?<![\\w.-])${RegExp.escape(name)}(?![\\w.-])${name === '.env' ? '|dotenv' : ''}`);
  const asModule = new RegExp(
    `\\b(?:import|from|require)\\b[ ('"]{1,3}(?:[\\w./]{0,100}[./])?${RegExp.escape(basename(path, extname(path)))}\\b`,
  );
  return texts
    .entries()
    .some(([file, text]) => inFull.test(text) || (languageOf(file) === languageOf(path) && asModule.test(text)));
}

/** @param shared the folder of the program whose files are being sorted */
function claimOf({ cwd, declared, texts, isServer }: FileUser, path: string, shared: string): number {
  // A folder above the shared one says nothing about whose a file is.
  const isInOwnFolder = [cwd, ...declared].some((each) => isBelow(path, each) && !isBelow(shared, each));
  if (isInOwnFolder || texts.has(path)) return CLAIM.named;
  // nginx names the scripts of the application behind it, but does not read them.
  if (!isBelow(path, cwd) || (isServer && OF_APPLICATIONS.test(path))) return CLAIM.none;
  if (isMentioned(path, texts)) return CLAIM.named;
  if (isServer) return CLAIM.server;
  const isOfLanguage =
    OF_APPLICATIONS.test(path) && declared.concat([...texts.keys()]).some((each) => languageOf(each) === languageOf(path));
  return isOfLanguage && basename(path) !== '.env' ? CLAIM.language : CLAIM.application;
}

/** Tells whether a file in the folder of `own` may be used by it. Two programs with equal claims both use it. */
export function usesFile(own: FileUser, others: readonly FileUser[], path: string): boolean {
  const claim = claimOf(own, path, own.cwd);
  // A program in a folder of its own is nearer to the files there than one that runs above it.
  const rivals = others.map((other) => {
    const theirs = claimOf(other, path, own.cwd);
    return theirs < CLAIM.named && !isBelow(other.cwd, own.cwd) ? CLAIM.none : theirs;
  });
  return claim > CLAIM.none && rivals.every((theirs) => theirs <= claim);
}

async function userOf({ view: { managed }, recorder }: Pick<Neighbour, 'view' | 'recorder'>): Promise<FileUser> {
  const { cwd, command } = managed.instance;
  const reading = recorder?.run.files?.texts;
  return {
    cwd,
    declared: [...declaredPaths(managed), resolve(cwd, command)],
    texts: (reading && (await within(TEXTS_MS_MAX, reading))) ?? new Map(),
    isServer:
      recorder?.habits.kind === 'proxy' || (kindOf([basename(command)], []) ?? managed.component.replication) !== undefined,
  };
}

export async function fileFilterOf(
  own: Pick<Neighbour, 'view' | 'recorder'>,
  all: readonly Neighbour[],
): Promise<(path: string) => boolean> {
  const { component, instance } = own.view.managed;
  const others = new Map(all.map((each) => [each.view.managed.component.name, each]));
  others.delete(component.name);
  const near = [...others.values()].filter(({ view: { managed, owned } }) => {
    // The same path in a container is another file.
    const isApart = owned?.wiring.kind === 'container' || own.view.owned?.wiring.kind === 'container';
    return !isApart && [managed.instance.cwd, ...declaredPaths(managed)].some((path) => isBelow(path, instance.cwd));
  });
  const [self, ...rivals] = await Promise.all([own, ...near.slice(0, NEIGHBOURS_MAX)].map(userOf));
  return (path) => usesFile(self!, rivals, path);
}
