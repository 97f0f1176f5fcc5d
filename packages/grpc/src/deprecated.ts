// These names were released and keep working.
import { RequestBudget } from './request-budget.js';

/** @deprecated Use `RequestBudget`. */
export const RequestRoom: typeof RequestBudget = RequestBudget;
/** @deprecated Use `RequestBudget`. */
export type RequestRoom = RequestBudget;
