// With `restart: on-failure` or `never`, exit code 0 means that a program is finished. Some workers also exit with it after a stack
// trace. Their log is no reason to run their work again, but somebody has to hear that they are gone.
import { say } from '@reknit/base/codes';
import type { HostContext } from './host-context.js';
import type { Reporter } from './reporter.js';

/** Never rejects, because an examination that fails has shown nothing. */
export async function pageDoubtfulFinish(host: HostContext, reporter: Reporter, subject: string): Promise<void> {
  const onset = host.stamp();
  try {
    const examination = await host.driver.examine(subject, { exit: { code: 0 }, onset });
    if (examination?.hidesCrash !== true || host.hasEnded || host.supervisors.get(subject)?.state.kind !== 'finished') return;
    const next = `reknit logs ${subject}`;
    reporter.notify({
      subject,
      key: `finished/${onset}`,
      ...say('page.doubtful-finish', { subject }),
      next,
      lastsWhile: 'finished',
    });
  } catch (error) {
    host.runtime.log.log('warn', `${subject}: its last output could not be examined (${String(error)})`);
  }
}
