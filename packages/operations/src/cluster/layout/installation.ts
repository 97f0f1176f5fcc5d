// Where the files of the installed `reknit` are. scripts/package ships each file that a module names by its URL.
import { fileURLToPath } from 'node:url';

/** Members and agents start from the compiled entry point, so they never trigger a build. */
export const MAIN: string = fileURLToPath(new URL('../../../../cli/dist/main.js', import.meta.url));
