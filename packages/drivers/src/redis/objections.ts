// What a declaration of Redis must choose in so many words: to run without a password, and to run as root.
import { join, resolve } from 'node:path';
import { attempt } from '@reknit/base';
import { readText } from '../files/guarded-fs.js';
import type { DeclarationRule } from '../kinds/declaration-rule.js';
import { instantiate, type ProcessInstance } from '../process/instantiate.js';
import { prepareLaunch } from '../process/launch.js';
import { CONFIGURATION_FILE } from './data-directory.js';
import { PASSWORD_VARIABLE, passwordIn } from './settings.js';

/** An empty value in an env file is no choice, because templates have such lines. */
export const lacksPassword: DeclarationRule = (component, { isHere }) => {
  if (component.driver !== 'redis' || PASSWORD_VARIABLE in component.env) return undefined;
  const objection = {
    field: `env.${PASSWORD_VARIABLE}`,
    text: `is not set, so every account of the machine can read and erase the data: put ${PASSWORD_VARIABLE} into an  envFile: , or choose no password with  env: { ${PASSWORD_VARIABLE}: "" }`,
  };
  if (component.envFiles === undefined) return objection;
  const instance = instantiate(component, { instance: 1, port: component.ports[0] });
  const fromFiles = isHere ? attempt(() => prepareLaunch(instance).fromFiles) : undefined;
  if (fromFiles === undefined || fromFiles[PASSWORD_VARIABLE]) return undefined;
  return { ...objection, isNew: wasStartedWithPassword(instance) };
};

function wasStartedWithPassword({ cwd, target }: ProcessInstance): boolean {
  const directory = resolve(cwd, `${target?.settings.data}`);
  return Boolean(attempt(() => passwordIn(readText(join(directory, CONFIGURATION_FILE)))));
}

export const runsAsRoot: DeclarationRule = ({ driver, user }, { hasRootAgent }) =>
  driver === 'redis' && user === undefined && hasRootAgent
    ? {
        field: 'user',
        text: 'is not set, so Redis runs as root, and a flaw in it gives its clients the machine: write  user: redis , or choose root with  user: root',
      }
    : undefined;
