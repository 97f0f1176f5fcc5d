// Installs the last commit from a git URL, for which npm builds the package itself.

import { once } from 'node:events';
import { createReadStream, readFileSync } from 'node:fs';
import { createServer } from 'node:https';
import { join } from 'node:path';
import { install, ROOT, run, scratch, testInstalledPackage } from '../scenarios/installed-package.js';
import { testAuthority } from '../support/certificates.js';

const project = join(scratch, 'from git');

/** Git can clone from any web server that serves the files of a bare repository. */
async function installOverHttps(): Promise<void> {
  await run(scratch, 'git', 'clone', '--quiet', '--bare', '--no-local', ROOT, 'reknit.git');
  await run(join(scratch, 'reknit.git'), 'git', 'update-server-info');
  const { certFile, keyFile } = await (await testAuthority(scratch)).issue('git');
  const server = createServer({ cert: readFileSync(certFile), key: readFileSync(keyFile) }, (request, response) => {
    createReadStream(join(scratch, new URL(request.url, 'https://localhost').pathname))
      .on('error', () => response.writeHead(404).end())
      .pipe(response);
  });
  await once(server.listen(0, '127.0.0.1'), 'listening');
  try {
    await install(project, `git+https://127.0.0.1:${server.address().port}/reknit.git`);
  } finally {
    server.close();
  }
}

testInstalledPackage('git', project, installOverHttps);
