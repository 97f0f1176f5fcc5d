// Earlier names of what `@reknit/host/member` exports.
import { injectFault } from './faults/inject-fault.js';

/** @deprecated Use `injectFault`. */
export const throwFault: typeof injectFault = (...parameters) => injectFault(...parameters);
