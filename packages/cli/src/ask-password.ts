// Asks for a password on the terminal, without showing it.
import { createInterface } from 'node:readline';

/** Returns undefined without a terminal. */
export const passwordPrompt = (): typeof askPassword | undefined => (process.stdin.isTTY === true ? askPassword : undefined);

function askPassword(prompt: string): Promise<string> {
  // An interface without an output turns the terminal's echo off, and has none of its own.
  const reader = createInterface({ input: process.stdin, terminal: true, historySize: 0 });
  process.stderr.write(prompt);
  return new Promise<string>((resolve) => {
    reader.once('line', resolve).once('close', () => resolve(''));
    reader.once('SIGINT', () => process.kill(process.pid, 'SIGINT'));
  }).finally(() => {
    reader.close();
    process.stderr.write('\n');
  });
}
