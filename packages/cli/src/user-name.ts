import { userInfo } from 'node:os';
import { originIn } from '@reknit/host/agent';
import { orElse } from '@reknit/operations/common';

/** Returns the user's name for the agent's journal. A user who is not in the system's user database has none. */
export const userName = (): string => originIn(process.env)?.by ?? orElse(() => userInfo().username, 'operator');
