// Replaces the cluster's secret in three steps. Members and agents follow the files without a restart.
//
//   step     FILE   also accepted        it is taken once
//   add      old    new, FILE.next       all run a version that follows the files
//   switch   new    old, FILE.previous   all members accept the new secret
//   finish   new                         all members use the new secret
//
// Hosts that are one step apart still accept each other. The files are the only state, so an interrupted rotation can be continued.

import { createHmac, randomBytes } from 'node:crypto';
import { existsSync, renameSync, rmSync, statSync } from 'node:fs';
import { dirname } from 'node:path';
import { SECRET_ID_BYTES, SECRET_ID_TEXT } from '@reknit/base';
import { nextSecretPath, previousSecretPath, readSecret, SECRET_CACHE_MS } from '@reknit/host/agent';
import { replaceNodeFile } from '@reknit/runtime/node';
import { type ClusterWithSecret, findClusterWithSecret, type SecretOptions } from '../cluster/deployment/cluster-secret.js';
import { getFrom } from '../cluster/deployment/connections.js';
import { readAgentConfig } from '../cluster/layout/agent-config.js';
import { sync } from '../cluster/layout/layout.js';
import { currentEndpoints } from '../cluster/store/members.js';
import { orElse } from '../common/files.js';
import { OperationError, systemReason } from '../common/operation-error.js';
import type { OnStep } from '../common/progress.js';
import { sleep } from '../common/sleep.js';

type Step = 'add' | 'switch' | 'finish';

export interface RotateOptions extends SecretOptions {
  readonly step?: Step;
  readonly force?: boolean;
}

interface Rotation {
  readonly cluster: ClusterWithSecret;
  readonly force: boolean;
  /** These members read the same file as this command, so one that is down finds the right secret at its next start. */
  readonly ownUrls: readonly string[];
}

/** A member's answer to `/reknit/secrets`. */
interface SecretIds {
  readonly current?: string;
  readonly accepted?: readonly string[];
}

const STEPS: readonly Step[] = ['add', 'switch', 'finish'];
const SECRET_BYTES = 32;
const ASK_TIMEOUT_MS = 5000;
/** After this time every process on this host has seen the files. The margin is for handshakes that are under way. */
const SETTLE_MS = SECRET_CACHE_MS + 500;

const DONE: Readonly<Record<Step, string>> = {
  add: 'the new secret is accepted beside the old one',
  switch: 'the new secret is in use',
  finish: 'the old secret is no longer accepted',
};

export interface Rotated {
  readonly file: string;
  /** It is empty if the cluster may span several hosts and no step was named. */
  readonly done: readonly Step[];
  /** What the operator must do next. */
  readonly next: readonly string[];
}

export async function rotateSecret(options: RotateOptions, onStep: OnStep): Promise<Rotated> {
  const cluster = findClusterWithSecret(options);
  const file = cluster.secretFile;
  const config = cluster.dataDir === undefined ? undefined : readAgentConfig(cluster.dataDir);
  const own = config?.secretFile === file ? config : undefined;
  const rotation = { cluster, force: options.force === true, ownUrls: own?.nodes.map(({ clientUrl }) => clientUrl) ?? [] };
  const isOneHost = own !== undefined && own.gossip === undefined;
  const steps = options.step !== undefined ? [options.step] : isOneHost ? stepsLeft(file) : [];
  for (const step of steps) {
    await takeStep(rotation, step);
    await sleep(SETTLE_MS);
    onStep('done', DONE[step]);
  }
  return { file, done: steps, next: instructions(file, steps.at(-1)) };
}

const isSwitched = (file: string): boolean => existsSync(previousSecretPath(file)) && !existsSync(nextSecretPath(file));

const stepsLeft = (file: string): readonly Step[] => (isSwitched(file) ? ['finish'] : STEPS);

function instructions(file: string, last: Step | undefined): readonly string[] {
  const all = [
    'on one host:  reknit secret rotate --step add',
    `copy ${nextSecretPath(file)} to every other host, beside its secret file and with the same owner and mode`,
    'on every host:  reknit secret rotate --step switch',
    'when all have switched, on every host:  reknit secret rotate --step finish',
  ];
  return all.slice(last === undefined ? 0 : { add: 1, switch: 3, finish: 4 }[last]);
}

async function takeStep(rotation: Rotation, step: Step): Promise<void> {
  const file = rotation.cluster.secretFile;
  const [next, previous] = [nextSecretPath(file), previousSecretPath(file)];
  switch (step) {
    case 'add':
      if (isSwitched(file))
        throw new OperationError('the last rotation is not finished', 'run  reknit secret rotate --step finish');
      await requireMembers(rotation, file, 'accepted', 'check that it has the same secret file');
      if (!existsSync(next)) changeFiles(file, () => writeBeside(file, next, randomBytes(SECRET_BYTES)));
      return;
    case 'switch':
      if (isSwitched(file)) return;
      if (!existsSync(next)) throw new OperationError(`there is no ${next}`, 'copy it from the host where  --step add  was run');
      await requireMembers(rotation, next, 'accepted', `copy ${next} to its host first`);
      return changeFiles(file, () => {
        writeBeside(file, previous, readSecret(file));
        renameSync(next, file);
      });
    case 'finish':
      if (existsSync(next))
        throw new OperationError('this host still uses the old secret', 'run  reknit secret rotate --step switch');
      await requireMembers(rotation, file, 'current', 'run  reknit secret rotate --step switch  on its host first');
      return changeFiles(file, () => rmSync(previous, { force: true }));
  }
}

/** Throws unless every member accepts, or uses, the secret in this file. */
async function requireMembers(
  { cluster, force, ownUrls }: Rotation,
  file: string,
  role: keyof SecretIds,
  cure: string,
): Promise<void> {
  const id = createHmac('sha256', readSecret(file)).update(SECRET_ID_TEXT).digest().subarray(0, SECRET_ID_BYTES).toString('hex');
  const check = async (url: string): Promise<void> => {
    const answer = await getFrom(cluster, `${url}/reknit/secrets`, ASK_TIMEOUT_MS);
    if (answer.kind !== 'answered') {
      if (force || ownUrls.includes(url)) return;
      throw new OperationError(`the member at ${url} does not answer`, 'bring it back, or continue without it with --force');
    }
    if (answer.status === 404)
      throw new OperationError(
        `the member at ${url} runs a version that cannot change its secret`,
        'start the new version there first',
      );
    if (![idsIn(answer.body)[role]].flat().includes(id))
      throw new OperationError(
        `the member at ${url} does not ${role === 'current' ? 'use' : 'accept'} the secret in ${file}`,
        cure,
      );
  };
  if (cluster.endpoints.length > 0) await Promise.all((await currentEndpoints(cluster, 'all', ASK_TIMEOUT_MS)).map(check));
}

const idsIn = (body: string): SecretIds => orElse(() => Object(JSON.parse(body)), {});

/** The change is durable before the next step relies on it. */
function changeFiles(file: string, change: () => void): void {
  try {
    change();
    sync(dirname(file));
  } catch (error) {
    throw new OperationError(`cannot write beside ${file}: ${systemReason(error)}`, 'run this as its owner', 'failed', {
      cause: error,
    });
  }
}

/** Writes atomically, with the owner and mode of the secret file, so that whoever reads that one can read this one. */
function writeBeside(file: string, path: string, secret: Uint8Array): void {
  const { uid, gid, mode } = statSync(file);
  replaceNodeFile(path, secret, { mode: mode & 0o777, owner: { uid, gid } });
}
