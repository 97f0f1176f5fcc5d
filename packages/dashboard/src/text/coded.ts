// Shows what an agent has said in the page's language, by its code.
import { type Coded, render } from '@reknit/base/codes';
import type { HealthCondition } from '@reknit/operations/dashboard-api';
import type { CHINESE_CODES } from './chinese-codes.js';
import { language } from './translate.js';

const UNITS: Readonly<Record<string, string>> = { ms: '毫秒', s: '秒', min: '分钟', h: '小时', days: '天' };
const DURATION = /^(\d+(?:\.\d+)?) (ms|s|min|h|days)$/;
/** The texts have a space between a value and the Chinese after it. This marks where that must go. */
const UNIT_END = '\uE000';
const AFTER_UNIT = /\uE000(?: (?=\p{Script=Han}))?/gu;

let chinese: typeof CHINESE_CODES | undefined;

/** Loads what `translated` needs for the page's language. If the agent does not answer, its texts stay English. */
export async function loadTranslations(): Promise<void> {
  if (language() !== 'en') chinese ??= (await import('./chinese-codes.js').catch(() => undefined))?.CHINESE_CODES;
}

/** The text stays as it is unless its code says just the same, because an agent of another version may have changed one of them. */
export function translated(text: string, coded: Coded = {}): string {
  if (language() === 'en' || chinese === undefined || render(coded) !== text) return text;
  return render(withChineseUnits(coded), chinese, '；')?.replace(AFTER_UNIT, '') ?? text;
}

/** An agent gives a duration as a text, such as "5 days". */
function withChineseUnits<Value>(value: Value): Value {
  if (typeof value === 'string')
    return value.replace(DURATION, (_, count: string, unit: string) => `${count} ${UNITS[unit]}${UNIT_END}`) as Value;
  if (typeof value !== 'object' || value === null) return value;
  if (Array.isArray(value)) return value.map(withChineseUnits) as Value;
  return Object.fromEntries(Object.entries(value).map(([key, each]) => [key, withChineseUnits(each)])) as Value;
}

export const reasonOf = (condition: HealthCondition): string => translated(condition.reason, condition);

export const summaryOf = (cause: Coded & { readonly summary: string }): string => translated(cause.summary, cause);

export const clausesOf = (loss: HealthCondition['loss'], part: 'affected' | 'done' | 'underWay' | 'left'): readonly string[] =>
  loss?.[part].map((text, at) => translated(text, loss.coded?.[part][at])) ?? [];
