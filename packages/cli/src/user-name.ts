import { userInfo } from 'node:os';
import { orElse } from '@reknit/operations/common';

/** Returns the user's name for the agent's journal. A user who is not in the system's user database has none. */
export const userName = (): string => orElse(() => userInfo().username, 'operator');
