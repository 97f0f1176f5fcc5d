import { printableJson } from '@reknit/base';

/** Prints one object on one line, for commands that keep running. */
export const jsonLine = (value: object): void => void process.stdout.write(`${printableJson(value)}\n`);

/** Prints the whole answer of a command. */
export const jsonDocument = (value: object): void => void process.stdout.write(`${printableJson(value, 2)}\n`);
