// This file loads no texts, because the client uses it too.
import type { MessageCode } from './texts.js';

export const failedWithCode = (error: { readonly detailCode?: string | undefined }, code: MessageCode): boolean =>
  error.detailCode === code;
