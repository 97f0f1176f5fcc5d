// `reknit dashboard`: prints a log-in link.
import { logInToDashboard } from '@reknit/operations/cluster';
import { dateTime } from '@reknit/operations/common';
import { EXIT } from '../exit-codes.js';
import type { JsonFlag } from '../flag-values.js';
import { jsonDocument } from '../output/json.js';
import { terminalFor } from '../output/terminal.js';
import { userName } from '../user-name.js';

type DashboardFlags = JsonFlag & { readonly readOnly?: boolean };

export async function dashboard(options: DashboardFlags): Promise<number> {
  show(await logInToDashboard(undefined, userName(), options.readOnly === true ? 'read' : 'act'), options);
  return EXIT.ok;
}

/** @param dir the folder of `reknit init` */
export async function fleetDashboard(dir: string, options: DashboardFlags): Promise<number> {
  const [{ withFleetDashboard }, { passwordPrompt }] = await Promise.all([
    import('@reknit/operations/install'),
    import('../ask-password.js'),
  ]);
  const access = { readOnly: options.readOnly === true, askPassword: passwordPrompt() };
  await withFleetDashboard(dir, access, async ({ host, isTunnelled, ...login }) => {
    show(login, options);
    if (!isTunnelled) return;
    terminalFor(options).line(`  It leads over ssh to host ${host}, which shows the whole fleet. Ctrl-C closes that tunnel.`);
    await new Promise((resolve) => process.once('SIGINT', resolve).once('SIGTERM', resolve));
  });
  return EXIT.ok;
}

function show(login: Awaited<ReturnType<typeof logInToDashboard>>, options: DashboardFlags): void {
  const { readOnly = false } = options;
  if (options.json === true) jsonDocument<'dashboard'>({ format: 1, ...login, readOnly });
  const { line, paint } = terminalFor(options);
  const until = dateTime(login.expiresAt).slice(0, -':00.000'.length);
  line(`  ${paint.cyan(login.link)}`);
  line(
    `  Anybody with this link can ${readOnly ? 'look but not act' : 'look and act'}, until ${until} or until the agent exits.`,
  );
}
