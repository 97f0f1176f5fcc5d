// Checks the etcd API of Reknit, etcd or any endpoint. It hands its flags to the test files beside it as variables.
import { parseArgs } from 'node:util';

const HELP = `Checks that a server answers as etcd does, over gRPC, the JSON gateway and the health routes.

Usage: node tests/conformance/main.mjs [--endpoint URL [--whole-cluster]] [--only PATTERN]

  --endpoint URL    Check this running server, such as http://127.0.0.1:2379. Authentication must be off, the size limits
                    must be etcd's defaults, and nobody else should write meanwhile. The checks write only keys below
                    reknit-conformance/ and delete them. For https, name the authority in NODE_EXTRA_CA_CERTS.
                    Without this flag the suite starts the etcd in PATH, and the built Reknit under each protocol.
  --whole-cluster   Also run the checks that change the whole cluster. They COMPACT ALL HISTORY, raise alarms, defragment,
                    and turn authentication on and off (user root, password "conformance"). Use a throw-away cluster.
  --only PATTERN    Run the checks whose names match this regular expression, such as "Watch" or "reknit-zab Lease".
  --help            Print this text.

Checks of features that the server's version lacks are left out, and listed.
Exit code: 0 all passed, 1 a check failed, 2 wrong usage, 3 the endpoint does not answer.`;

function exit(code, message) {
  console.error(message);
  process.exit(code);
}

function readFlags() {
  const [string, boolean] = [{ type: 'string' }, { type: 'boolean' }];
  try {
    const { values } = parseArgs({ options: { endpoint: string, only: string, 'whole-cluster': boolean, help: boolean } });
    return { ...values, only: values.only === undefined ? undefined : new RegExp(values.only) };
  } catch (error) {
    return exit(2, `${error.message}\nSee node tests/conformance/main.mjs --help.`);
  }
}

async function reachableOrigin(endpoint) {
  if (!/^https?:\/\//.test(endpoint) || !URL.canParse(endpoint)) {
    exit(2, `--endpoint needs a URL such as http://127.0.0.1:2379, not "${endpoint}".`);
  }
  const { origin } = new URL(endpoint);
  await fetch(`${origin}/version`, { signal: AbortSignal.timeout(30_000) }).catch((error) =>
    exit(3, `${origin} does not answer: ${(error.cause ?? error).message}. Is the server running, and is this its client URL?`),
  );
  return origin;
}

const flags = readFlags();
if (flags.help) {
  console.log(HELP);
  process.exit(0);
}
const env = {
  CONFORMANCE_ENDPOINT: flags.endpoint === undefined ? '' : await reachableOrigin(flags.endpoint),
  CONFORMANCE_WHOLE_CLUSTER: flags['whole-cluster'] ? 'true' : '',
};
if (flags.endpoint !== undefined) {
  console.log(
    flags['whole-cluster']
      ? 'This run compacts all history, raises alarms, and turns authentication on and off.'
      : 'This run writes only keys below reknit-conformance/. Checks that change more need --whole-cluster.',
  );
}
const { startVitest } = await import('vitest/node');
const files = flags.endpoint === undefined ? 'tests/conformance/' : 'tests/conformance/peer.test.ts';
const vitest = await startVitest([files], { mode: 'gate', run: true, env, testNamePattern: flags.only });
if (process.exitCode) process.exit(1);
const passed = vitest.state.getTestModules().flatMap((module) => [...module.children.allTests('passed')]);
if (passed.length === 0) exit(2, 'No check ran. Try another pattern for --only.');
process.exit(0);
