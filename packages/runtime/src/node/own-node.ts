// A version manager may uninstall the Node.js that runs this process. The kernel keeps its file for as long as it runs.
import { existsSync } from 'node:fs';

/** The path at which this Node.js was installed. The kernel adds a suffix for a process that was started from a removed file. */
export const nodePath = (): string => process.execPath.replace(/ \(deleted\)$/, '');

/** The program with which a direct child runs on this Node.js. */
export const nodeProgram = (): string => (process.platform !== 'linux' || existsSync(nodePath()) ? nodePath() : '/proc/self/exe');
