import { userInfo } from 'node:os';

/** Returns the user's name for the agent's journal. A user who is not in the system's user database has none. */
export function userName(): string {
  try {
    return userInfo().username;
  } catch {
    return 'operator';
  }
}
