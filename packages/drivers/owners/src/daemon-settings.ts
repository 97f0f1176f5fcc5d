// Reads the daemon's `default-stop-timeout`, which Docker has since version 29.7. A container does not keep it, because a reload
// changes it for all. So it comes from where the daemon has it from: its command line, or its `daemon.json`.
import { dirname, join } from 'node:path';
import { parseJson } from '@reknit/base';
import { readProcFile, readText, userOf } from '@reknit/linux';
import { DEFAULT_HOST } from './docker-api.js';
import type { Environment } from './systemctl.js';
import { splitVariables } from './unit-declaration.js';

const OPTION = 'default-stop-timeout';
/** Docker's own default. */
const STOP_TIMEOUT_S = 10;

function flagIn(words: readonly string[], name: string): string | undefined {
  const at = words.findLastIndex((word) => word === `--${name}` || word.startsWith(`--${name}=`));
  return at < 0 ? undefined : words[at] === `--${name}` ? words[at + 1] : words[at]!.slice(`--${name}=`.length);
}

/** A rootless daemon has its settings in the home of its user. */
function usualFileOf(pid: number): string {
  if (!(userOf(pid) > 0)) return '/etc/docker/daemon.json';
  const { HOME = '/', XDG_CONFIG_HOME = join(HOME, '.config') } = splitVariables(readProcFile(pid, 'environ').split('\0'));
  return join(XDG_CONFIG_HOME, 'docker/daemon.json');
}

/** Returns the grace of a container that declares none. The daemon writes its pid beside its socket. */
export function defaultStopTimeoutS({ DOCKER_HOST: host = '' }: Environment): number {
  const socket = (host.startsWith('unix://') ? host : DEFAULT_HOST).slice('unix://'.length);
  const pid = Number(readText(join(dirname(socket), 'docker.pid')));
  const words = readProcFile(pid, 'cmdline').split('\0');
  const settings = parseJson(readText(flagIn(words, 'config-file') ?? usualFileOf(pid))) as Record<string, unknown> | undefined;
  const seconds = Number(flagIn(words, OPTION) ?? settings?.[OPTION] ?? STOP_TIMEOUT_S);
  return seconds >= 0 ? seconds : STOP_TIMEOUT_S;
}
