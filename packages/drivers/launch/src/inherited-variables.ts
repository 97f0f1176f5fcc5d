// Decides which of the agent's variables a program gets. One that runs as the agent's user could read them all anyway. Any other gets
// only those that describe the machine, because the rest may be the keys of a backup or the URL of a pager.
import { createHash } from 'node:crypto';
import type { Variables } from '@reknit/base';
import type { ProcessComponent } from '@reknit/kinds';
import type { Account } from '@reknit/linux';

export interface Heir {
  readonly ids?: Account['ids'];
  /** The result of `programDigestOf`. */
  readonly programDigest?: string | undefined;
}

export type Inherit = (heir: Heir) => Variables;

/** The search path, the locale, the time zone, proxies and certificate authorities. */
const OF_THE_MACHINE =
  /^(?:PATH|LANG|LANGUAGE|LC_\w+|LOCPATH|TZ|TZDIR|(?:HTTPS?|FTP|ALL|NO)_PROXY|(?:https?|ftp|all|no)_proxy|SSL_CERT_(?:FILE|DIR)|\w+_CA_BUNDLE|GIT_SSL_CAINFO|NODE_(?:EXTRA_CA_CERTS|USE_SYSTEM_CA|USE_ENV_PROXY))$/;

/** Tells whether a component still declares the same program. It is undefined without a `user`. */
export const programDigestOf = ({ name, user, command, cwd, env }: ProcessComponent): string | undefined =>
  user &&
  createHash('sha256')
    .update(JSON.stringify([name, user, command, cwd, env]))
    .digest('hex');

/** @param withheldFrom for a program that was deployed with the whole environment, returns the only names that it loses */
export const inheritingFrom =
  (environment: NodeJS.ProcessEnv, withheldFrom?: (programDigest: string) => readonly string[] | undefined): Inherit =>
  ({ ids, programDigest }) => {
    const isOwnUser = ids === undefined || ids.uid === process.geteuid?.();
    const withheld = isOwnUser ? [] : programDigest === undefined ? undefined : withheldFrom?.(programDigest);
    const isPassed = (name: string): boolean => (withheld === undefined ? OF_THE_MACHINE.test(name) : !withheld.includes(name));
    return Object.fromEntries(Object.entries(environment).filter(([name]) => isPassed(name))) as Variables;
  };
