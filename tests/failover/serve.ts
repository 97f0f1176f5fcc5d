// The loop of a site's process, which scripts/failover-sites.mjs starts in namespaces of its own. Each line of its input is a request,
// and gets one line of output.
import { createInterface } from 'node:readline';

export function serveSite<Site>(
  open: (options: never) => Promise<Site>,
  requests: Readonly<Record<string, (site: Site, argument: never) => Promise<unknown>>>,
): void {
  let site: Site;

  async function answer(name: string, argument: never): Promise<unknown> {
    if (name !== 'open') return await requests[name]!(site, argument);
    site = await open(argument);
    return {};
  }

  createInterface(process.stdin)
    .on('line', (line) => {
      const [name, argument] = JSON.parse(line);
      answer(name, argument as never).then(
        (result) => console.log(JSON.stringify({ result })),
        (error: Error) => console.log(JSON.stringify({ error: error.message })),
      );
    })
    // The kernel then kills all other processes of the site.
    .on('close', () => process.exit());
}
