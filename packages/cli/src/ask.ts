// Asks the person at the terminal a question.
import { createInterface } from 'node:readline';

/** Some CI systems give their jobs a terminal, at which nobody sits. */
export const isAttended = (): boolean => !process.env.CI && process.stdin.isTTY === true && process.stderr.isTTY === true;

/** Resolves with the answer in lower case, or with undefined at the end of the input. */
export async function ask(question: string): Promise<string | undefined> {
  const reader = createInterface({ input: process.stdin, output: process.stderr, terminal: false });
  const answer = await new Promise<string | undefined>((resolve) => {
    reader.once('close', () => resolve(undefined)).question(question, resolve);
  });
  reader.close();
  return answer?.trim().toLowerCase();
}
