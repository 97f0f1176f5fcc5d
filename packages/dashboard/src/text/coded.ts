// Shows what an agent has said in the page's language, by its code.
import { type Coded, render } from '@reknit/base/codes';
import type { HealthCondition } from '@reknit/operations/dashboard-api';
import type { CHINESE_CODES } from './chinese-codes.js';
import { language } from './translate.js';

let chinese: typeof CHINESE_CODES | undefined;

/** Loads what `translated` needs for the page's language. If the agent does not answer, its texts stay English. */
export async function loadTranslations(): Promise<void> {
  if (language() !== 'en') chinese ??= (await import('./chinese-codes.js').catch(() => undefined))?.CHINESE_CODES;
}

/** The text stays as it is unless its code says just the same, because an agent of another version may have changed one of them. */
export function translated(text: string, coded: Coded = {}): string {
  if (language() === 'en' || chinese === undefined || render(coded) !== text) return text;
  return render(coded, chinese, '；') ?? text;
}

export const reasonOf = (condition: HealthCondition): string => translated(condition.reason, condition);

export const summaryOf = (cause: Coded & { readonly summary: string }): string => translated(cause.summary, cause);

export const clausesOf = (loss: HealthCondition['loss'], part: 'affected' | 'done' | 'underWay' | 'left'): readonly string[] =>
  loss?.[part].map((text, at) => translated(text, loss.coded?.[part][at])) ?? [];
