// Replaces the text of every code, to show that no decision reads it.
import { TEXTS } from '@reknit/base/codes';

/** The values stay in the texts. Those that have a code are nonsense too. */
export async function withNonsense<Result>(run: () => Promise<Result>): Promise<Result> {
  const english = { ...TEXTS };
  const nonsense = Object.entries(english).map(([code, text], at) => [code, `zq${at}<${text.match(/\{\w+\}/g) ?? ''}>`]);
  Object.assign(TEXTS, Object.fromEntries(nonsense));
  try {
    return await run();
  } finally {
    Object.assign(TEXTS, english);
  }
}
