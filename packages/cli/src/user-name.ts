import { operatorName } from '@reknit/operations/common';
import type { RoutedFlags } from './flag-values.js';

/** Returns the user's name for the agent's journal. */
export const userName = ({ remote }: RoutedFlags = {}): string => remote?.origin.by ?? operatorName();
