// What a declaration of Redis must choose in so many words: to run without a password, and to run as root.
import { join, resolve } from 'node:path';
import { attempt } from '@reknit/base';
import type { DeclarationRule } from '@reknit/kinds';
import type { Variables } from '@reknit/launch';
import { instantiate, type Launch, type ProcessInstance, prepareLaunch } from '@reknit/launch';
import { readText } from '@reknit/linux/guarded-fs';
import { CONFIGURATION_FILE } from './data-directory.js';
import { PASSWORD_VARIABLE, passwordIn } from './settings.js';

const CURE = `put ${PASSWORD_VARIABLE} into an  envFile: , or choose no password with  env: { ${PASSWORD_VARIABLE}: "" }`;

/** An empty value in an env file is no choice, because templates have such lines. */
export const lacksPassword: DeclarationRule = (component, { isHere }) => {
  if (component.driver !== 'redis' || PASSWORD_VARIABLE in component.env) return undefined;
  const objection = {
    field: `env.${PASSWORD_VARIABLE}`,
    text: `is not set, so every account of the machine can read and erase the data: ${CURE}`,
  };
  if (component.envFiles === undefined) return objection;
  const instance = instantiate(component, { instance: 1, port: component.ports[0] });
  const launch = isHere ? attempt(() => prepareLaunch(instance)) : undefined;
  if (launch === undefined || launch.fromFiles[PASSWORD_VARIABLE]) return undefined;
  if (!(PASSWORD_VARIABLE in keptPassword(instance, launch))) return { ...objection, isNew: false };
  return { ...objection, text: `is not set any more, so the server keeps its former password: ${CURE}`, isNew: true };
};

/** The agent's own restarts cannot be refused, so a server whose env files have lost the password starts with the one that it had. */
export function keptPassword({ cwd, target, env, envFiles }: ProcessInstance, { fromFiles }: Launch): Variables {
  if (envFiles === undefined || PASSWORD_VARIABLE in env || fromFiles[PASSWORD_VARIABLE]) return {};
  const former = attempt(() => passwordIn(readText(join(resolve(cwd, `${target?.settings.data}`), CONFIGURATION_FILE))));
  return former ? { [PASSWORD_VARIABLE]: former } : {};
}

export const runsAsRoot: DeclarationRule = ({ driver, user }, { hasRootAgent }) =>
  driver === 'redis' && user === undefined && hasRootAgent
    ? {
        field: 'user',
        text: 'is not set, so Redis runs as root, and a flaw in it gives its clients the machine: write  user: redis , or choose root with  user: root',
      }
    : undefined;
