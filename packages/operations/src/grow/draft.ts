// DIR/grow.yaml is the operator's draft of the fleet's file. The single machine goes on being deployed while it is edited, so each run
// carries those changes over. For that DIR/grow.origin.yaml keeps the machine's file as the draft knows it.
import { existsSync } from 'node:fs';
import { join } from 'node:path';
import { isDeepStrictEqual } from 'node:util';
import { valuesOf, withSectionsOf } from '@reknit/config/read';
import { readReknitText } from '@reknit/host/components';
import { replaceNodeFile } from '@reknit/runtime/node';
import { invalidError } from '../common/operation-error.js';
import type { Problem } from '../install/check-network.js';
import { grownText, readOrigin } from './declaration.js';
import { type Fleet, readGrowth } from './fleet.js';

type Path = readonly string[];
type Versions<Value> = Readonly<Record<'before' | 'after' | 'draft', Value>>;

interface Merged {
  readonly text: string;
  readonly changed: readonly string[];
  /** The fields that both have changed. They have the machine's value, because that is the release which serves. */
  readonly overwritten: readonly string[];
}

const isMap = (value: unknown): boolean => typeof value === 'object' && value !== null && !Array.isArray(value);

function changesIn(values: Versions<unknown>, path: Path): readonly { path: Path; wasEdited: boolean }[] {
  const { before, after, draft } = values;
  if (isDeepStrictEqual(before, after) || isDeepStrictEqual(draft, after)) return [];
  if (!isMap(after) || !isMap(draft)) return [{ path, wasEdited: !isDeepStrictEqual(before, draft) }];
  const keys = new Set([isMap(before) ? before : {}, after].flatMap((each) => Object.keys(Object(each))));
  return [...keys].flatMap((key) =>
    changesIn({ before: Object(before)[key], after: Object(after)[key], draft: Object(draft)[key] }, [...path, key]),
  );
}

/** Gives the draft each field that differs between the two conversions of the machine's file. */
export function mergeDraft({ before, after, draft }: Versions<string>): Merged {
  const changes = changesIn({ before: valuesOf(before), after: valuesOf(after), draft: valuesOf(draft) }, []);
  return {
    text: withSectionsOf(draft, { source: after, paths: changes.map(({ path }) => path) }),
    changed: changes.map(({ path }) => path.join('.')),
    overwritten: changes.flatMap(({ path, wasEdited }) => (wasEdited ? path.join('.') : [])),
  };
}

const basisOf = ({ present }: Fleet): string => join(present.dir, 'grow.origin.yaml');
export const draftFilesOf = (fleet: Fleet): readonly string[] => [fleet.draftFile, basisOf(fleet)];

/** The draft goes first, because a merge can be repeated. */
export function saveDraft(fleet: Fleet, text: string): void {
  replaceNodeFile(fleet.draftFile, text);
  replaceNodeFile(basisOf(fleet), fleet.single.origin.text);
}

/** Writes the draft, or brings it up to date. @returns the edits that the operator has to make again @throws OperationError */
export async function updateDraft(fleet: Fleet): Promise<readonly Problem[]> {
  const { present, draftFile, single, command, options } = fleet;
  const { origin } = single;
  const converter = async (): Promise<(text: string) => string> => {
    const withoutFiles = await single.componentsWithoutFiles();
    return (text) => grownText(readOrigin({ ...origin, text }), present.text, present.settings, withoutFiles);
  };
  if (!existsSync(draftFile)) {
    if (!options.prepare) throw invalidError(`there is no ${draftFile} yet`, `let  ${command} --prepare  write it, and read it`);
    saveDraft(fleet, (await converter())(origin.text));
    options.onStep('done', `${draftFile} declares the components for ${fleet.hosts.map(({ name }) => name).join(', ')}`);
    return [];
  }
  if (single.isRetired) return [];
  if (!existsSync(basisOf(fleet)))
    throw invalidError(
      `${basisOf(fleet)} is missing, so ${draftFile} may lack changes of ${origin.path}`,
      `move it away, let  ${command} --prepare  write it again, and repeat your edits`,
    );
  const basis = readReknitText(basisOf(fleet));
  if (basis === origin.text) return [];
  // A draft with a mistake is refused before it is touched.
  readGrowth(fleet, draftFile);
  const convert = await converter();
  const merged = mergeDraft({ before: convert(basis), after: convert(origin.text), draft: readReknitText(draftFile) });
  saveDraft(fleet, merged.text);
  if (merged.changed.length > 0)
    options.onStep('done', `${draftFile} now has the changes of ${origin.path}: ${merged.changed.join(', ')}`);
  return merged.overwritten.map((field) => ({
    host: null,
    text: `${field} has changed on ${origin.host}, which has replaced your edit in ${draftFile}; make it again if it is still needed`,
  }));
}
