import { userInfo } from 'node:os';
import { attempt } from '@reknit/base';

/** Names the person behind this command in records. It is a label, and grants nothing. */
export function operatorName(): string {
  const { REKNIT_BY, SUDO_USER } = process.env;
  const own = attempt(() => userInfo().username) ?? 'operator';
  return REKNIT_BY || (own === 'root' && SUDO_USER) || own;
}
