// Checks the variables and files of `pages:` for `reknit up` and `reknit apply`.
import { isDeepStrictEqual } from 'node:util';
import { findPageProblems, type PageSpec } from '@reknit/host/agent';
import { invalidError } from '../../common/operation-error.js';
import { requestChange } from '../agent/agent-request.js';
import { readAgentConfig } from '../layout/agent-config.js';

/** Such a channel names no variable and no file, so there is nothing to check. */
const isPlain = (spec: PageSpec): boolean =>
  'command' in spec || ('webhook' in spec && typeof spec.webhook === 'string' && (spec.headers ?? spec.format) === undefined);

/** Asks the running agent, so that working channels are not replaced by ones that it cannot use. @throws OperationError */
export async function requireUsablePages(dataDir: string, pages: readonly PageSpec[]): Promise<void> {
  if (pages.every(isPlain)) return;
  const problems = await requestChange(dataDir, (agent) => agent.checkPages(pages));
  if (problems.length > 0) throw invalidError(problems.join('\n  '), 'nothing was changed');
}

/** `reknit up` only warns, because a channel must not keep anything from starting. An attached agent has its own environment. */
export async function notesOnPages(
  dataDir: string,
  pages: readonly PageSpec[] | undefined,
  agent: 'attached' | 'started',
): Promise<readonly string[]> {
  if (pages === undefined) return [];
  if (agent === 'started') return (await findPageProblems(pages, process.env)).map((problem) => `warning: ${problem}`);
  if (isDeepStrictEqual(pages, readAgentConfig(dataDir)?.pages)) return [];
  return ['the running agent uses different page channels than this file; change them with  reknit apply -f FILE'];
}
