// Recognises a command that starts a container. Such a command is only a client: the program is a child of the engine.
import { hash } from 'node:crypto';
import { basename, join } from 'node:path';
import { readJson } from '@reknit/base';
import { readBytes } from '@reknit/linux/guarded-fs';
import * as v from 'valibot';
import { isLocalHost } from './docker-api.js';
import type { Environment } from './systemctl.js';

export interface DockerRun {
  /** The daemon's address, as in DOCKER_HOST. It is empty for the usual socket, and undefined if the agent cannot ask it. */
  readonly host: string | undefined;
  /** The index of the word after `run`. */
  readonly optionsAt: number;
  /** The index of the image, which follows the options. */
  readonly imageAt: number;
  /** The options of `run` with their values. A flag's value is empty. */
  readonly options: ReadonlyMap<string, string>;
}

/** Every other option takes a value. */
const FLAG =
  /^(?:-[ditPqD]+|--(?:debug|detach|disable-content-trust|init|interactive|no-healthcheck|oom-kill-disable|privileged|publish-all|quiet|read-only|rm|sig-proxy|tls|tlsverify|tty|use-api-socket))$/;

const CONTAINER_START = /(?:^|[\s/;&|(])((?:docker|podman|nerdctl)(?:-compose)?)\s(?:[^;&|]*\s)?(?:run|up|start)(?:\s|$)/;

/** Returns the engine's client if the command starts a container in any way, also through a shell or `sudo`. */
export const containerClientIn = (words: readonly string[]): string | undefined => CONTAINER_START.exec(words.join(' '))?.[1];

/** Returns undefined unless the command itself is `docker run`. @param env all variables of the command */
export function readDockerRun(words: readonly string[], env: Environment): DockerRun | undefined {
  if (basename(words[0] ?? '') !== 'docker') return undefined;
  const global = readOptions(words, 1);
  const verbAt = words[global.end] === 'container' ? global.end + 1 : global.end;
  if (words[verbAt] !== 'run') return undefined;
  const host = hostOf(global.options, env);
  const usesTls = global.options.has('--tls') || global.options.has('--tlsverify') || Boolean(env.DOCKER_TLS_VERIFY);
  const isReachable = host !== undefined && !usesTls && isLocalHost(host);
  const { options, end } = readOptions(words, verbAt + 1);
  return { host: isReachable ? host : undefined, optionsAt: verbAt + 1, imageAt: end, options };
}

export const isDetached = ({ options }: DockerRun): boolean =>
  [...options].some(([name, value]) => /^(?:--detach|-[itPq]*d[itPq]*)$/.test(name) && value !== 'false');

function readOptions(words: readonly string[], from: number): { readonly options: Map<string, string>; readonly end: number } {
  const options = new Map<string, string>();
  let at = from;
  while (words[at]?.startsWith('-')) {
    const word = words[at++]!;
    const [, name, value] = /^(-[^=]*)=(.*)$/s.exec(word.startsWith('--') ? word : '') ?? /^(-\w)=?(.+)$/s.exec(word) ?? [];
    if (FLAG.test(word)) options.set(word, '');
    else if (name !== undefined) options.set(name, value!);
    else options.set(word, words[at++] ?? '');
  }
  return { options, end: at };
}

const CONFIG = v.object({ currentContext: v.optional(v.string()) });
const CONTEXT = v.object({ Endpoints: v.object({ docker: v.object({ Host: v.string() }) }) });

/** Chooses in the order of Docker's client. A rootless engine is usually chosen by a context. */
function hostOf(options: ReadonlyMap<string, string>, env: Environment): string | undefined {
  const chosen = options.get('--context') ?? options.get('-c');
  const host = options.get('--host') ?? options.get('-H') ?? env.DOCKER_HOST ?? '';
  if (chosen === undefined && host !== '') return host;
  const folder = options.get('--config') ?? (env.DOCKER_CONFIG || join(env.HOME ?? '/', '.docker'));
  const textOf = (path: string) => (): string => readBytes(join(folder, path)).toString();
  const context = chosen || env.DOCKER_CONTEXT || readJson(CONFIG, textOf('config.json'))?.currentContext || 'default';
  if (context === 'default') return host;
  return readJson(CONTEXT, textOf(`contexts/meta/${hash('sha256', context)}/meta.json`))?.Endpoints.docker.Host;
}
