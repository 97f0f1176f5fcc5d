import { userInfo } from 'node:os';
import { originIn } from '@reknit/host/agent';
import { orElse } from '@reknit/operations/common';
import type { HostFlag } from './flag-values.js';

/** Returns the user's name for the agent's journal. A user who is not in the system's user database has none. */
export const userName = ({ remote }: HostFlag = {}): string =>
  remote?.origin.by ?? originIn(process.env)?.by ?? orElse(() => userInfo().username, 'operator');
