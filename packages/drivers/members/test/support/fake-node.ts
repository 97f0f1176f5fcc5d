import { fileURLToPath } from 'node:url';

const PROGRAM = fileURLToPath(new URL('./fake-node.mjs', import.meta.url));
export const NODE_SECRET = 'a secret of the test cluster';

/** Declares a node that runs fake-node.mjs. */
export function fakeNode(name: string, port: number, dataDir: string, extra: readonly string[] = []) {
  const secretHex = Buffer.from(NODE_SECRET).toString('hex');
  return {
    name,
    command: process.execPath,
    args: [PROGRAM, '--name', name, '--port', `${port}`, '--data-dir', dataDir, '--secret-hex', secretHex, ...extra],
    clientUrl: `http://127.0.0.1:${port}`,
    dataDir,
    logFile: `${dataDir}/${name}.log`,
  };
}
