import { originIn } from '@reknit/host/agent';
import { operatorName } from '@reknit/operations/common';
import type { HostFlag } from './flag-values.js';

/** Returns the user's name for the agent's journal. */
export const userName = ({ remote }: HostFlag = {}): string => remote?.origin.by ?? originIn(process.env)?.by ?? operatorName();
