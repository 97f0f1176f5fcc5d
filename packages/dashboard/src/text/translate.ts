// The page's language. A text is named by its English form, and the compiler refuses one that has no translation.
import { recall, remember } from '../settings.js';
import { CHINESE, type Text } from './chinese.js';

export type Language = 'en' | 'zh-CN';

let current: Language = (recall('language') ?? navigator.language).startsWith('zh') ? 'zh-CN' : 'en';

export const language = (): Language => current;

export function setLanguage(chosen: Language): void {
  current = chosen;
  remember('language', chosen);
}

export function t(text: Text, values: Readonly<Record<string, string | number>> = {}): string {
  return (current === 'en' ? text : CHINESE[text]).replace(/\{(\w+)\}/g, (_, name: string) => String(values[name]));
}
