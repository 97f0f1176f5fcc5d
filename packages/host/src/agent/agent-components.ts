// Checks the components in an agent's configuration. Mistakes were already reported when reknit.yaml was read, so this
// only makes sure that they are declarations of this version.
import { KINDS, type ProcessComponent } from '@reknit/drivers';

/** Returns what is wrong with the value, or undefined if it is a component. */
export function objectionTo(value: unknown): string | undefined {
  if (typeof value !== 'object' || value === null) return 'is not an object';
  const fields = value as Readonly<Record<string, unknown>>;
  if (typeof fields.driver !== 'string' || !(Object.hasOwn(KINDS, fields.driver) || fields.driver.startsWith('/')))
    return `has driver ${JSON.stringify(fields.driver)}: expected "${Object.keys(KINDS).join('", "')}" or an absolute path`;
  const wrong = Object.entries(SHAPE).find(([name, isRight]) => !isRight(fields[name]));
  return wrong === undefined ? undefined : `has no ${wrong[0]} as this version writes it: let  reknit up  write it anew`;
}

export const isComponent = (value: unknown): value is ProcessComponent => objectionTo(value) === undefined;

const isText = (value: unknown): boolean => typeof value === 'string' && value !== '';
const isCount = (value: unknown): boolean => Number.isSafeInteger(value) && Number(value) >= 1;
const isRecord = (value: unknown): boolean => typeof value === 'object' && value !== null && !Array.isArray(value);

const isWords = (value: unknown): boolean => Array.isArray(value) && value.every((word) => typeof word === 'string');
const isCommand = (value: unknown): boolean => isWords(Object(value).command) && Object(value).timeoutMs > 0;
const optional =
  (isRight: (value: unknown) => boolean) =>
  (value: unknown): boolean =>
    value === undefined || isRight(value);

/** There is one check for each field that the driver reads. */
const SHAPE: Readonly<
  Record<Exclude<keyof ProcessComponent, 'driver' | 'kind' | 'observe' | 'rollBack'>, (value: unknown) => boolean>
> = {
  name: isText,
  instances: isCount,
  command: isWords,
  cwd: isText,
  env: isRecord,
  ports: (value) => Array.isArray(value) && value.every(isCount),
  stop: isRecord,
  log: isRecord,
  config: Array.isArray,
  detect: Array.isArray,
  verify: isRecord,
  policy: isRecord,
  user: optional(isText),
  group: optional(isText),
  envFiles: optional(isWords),
  limits: optional(isRecord),
  hooks: optional((value) => isRecord(value) && Object.values(Object(value)).every(isCommand)),
  reload: optional((value) => isText(Object(value).signal) || isCommand(value)),
  runs: optional((value) => Array.isArray(value) && value.every(isCommand)),
};
