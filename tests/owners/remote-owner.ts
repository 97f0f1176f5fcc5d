// An adapter that runs inside a machine, and the same few acts in the words of each owner.
import { once } from 'node:events';
import { createInterface } from 'node:readline';
import type { Owner, OwnerKind, ServiceEvent, ServiceState } from '../../packages/drivers/owners/src/owner.js';
import { CHECKOUT, type Machine } from './machine.js';

export const AS_NOBODY = 'setpriv --reuid nobody --regid nogroup --clear-groups';

export interface RemoteOwner extends Omit<Owner, 'kind' | 'follow' | 'followList' | 'close'> {
  follow(name: string, after?: string): Promise<void>;
  /** What a follower has got. The phase `unknown` stands for `onUnknown`. */
  heard(name: string): Promise<{ states: ServiceState[]; events: ServiceEvent[]; lines: string[] }>;
  followList(): Promise<void>;
  listChanges(): Promise<number>;
  /** Resolves once its process has exited by itself. */
  close(): Promise<void>;
}

/** @param prefix a command that runs the adapter, such as `AS_NOBODY` */
export function remoteOwner(machine: Machine, kind: OwnerKind, prefix = ''): RemoteOwner {
  const child = machine.spawn(`exec ${prefix} node ${CHECKOUT}/tests/owners/owner-server.mjs ${kind}`);
  const exited = once(child, 'exit');
  const answers: ((answer: { value?: unknown; error?: string }) => void)[] = [];
  child.stderr.pipe(process.stderr, { end: false });
  createInterface(child.stdout).on('line', (line) => answers[JSON.parse(line).id]!(JSON.parse(line)));
  const call = (method: string, args: readonly unknown[]): Promise<unknown> =>
    new Promise((resolve, reject) => {
      const id = answers.push(({ value, error }) => (error === undefined ? resolve(value) : reject(new Error(error)))) - 1;
      child.stdin.write(`${JSON.stringify({ id, method, args })}\n`);
    });
  const close = async (): Promise<void> => {
    child.stdin.end();
    await exited;
  };
  return new Proxy({} as RemoteOwner, {
    get: (_, method: string) => (method === 'close' ? close : (...args: unknown[]) => call(method, args)),
  });
}

export type Policy = 'no' | 'on-failure' | 'always' | 'unless-stopped';

export interface Words {
  /** Creates and starts a service that runs /srv/NAME.sh with TOKEN set. */
  create(name: string, restart: Policy, graceS?: number): string;
  /** Prints the pid of its main process. */
  pid(name: string): string;
  stop(name: string): string;
  start(name: string): string;
  restart(name: string): string;
  /** Restarts the daemon that keeps the output. */
  readonly restartDaemon: string;
}

/** Prints each line of descriptor 3, or exits at `crash`. The time-out lets traps run, and may fall into the middle of a line. */
export const READ_WORDS = `while :; do read -t 0.2 -u 3 part || { word+=$part; continue; }
word+=$part; [ "$word" != crash ] || exit 3; echo "$word"; word=; done`;

export const TOKEN = 'two "odd" words';

export const WORDS: Readonly<Record<OwnerKind, Words>> = {
  unit: {
    create: (name, restart, graceS = 3) => `cat >/etc/systemd/system/${name}.service <<'END'
[Service]
ExecStart=/bin/bash /srv/${name}.sh
WorkingDirectory=/srv
Environment='TOKEN=${TOKEN}'
Restart=${restart === 'unless-stopped' ? 'always' : restart}
KillMode=mixed
TimeoutStopSec=${graceS}
END
systemctl start ${name}`,
    pid: (name) => `systemctl show -P MainPID ${name}`,
    stop: (name) => `systemctl stop ${name}`,
    start: (name) => `systemctl start ${name}`,
    restart: (name) => `systemctl restart ${name}`,
    restartDaemon: 'systemctl restart systemd-journald',
  },
  container: {
    create: (name, restart, graceS = 3) =>
      `docker run -d --name ${name} --network none --restart ${restart === 'on-failure' ? 'on-failure:5' : restart} --stop-timeout ${graceS} -v /srv:/srv -w /srv -e 'TOKEN=${TOKEN}' app /bin/bash /srv/${name}.sh`,
    pid: (name) => `docker inspect -f '{{.State.Pid}}' ${name}`,
    stop: (name) => `docker stop -t 3 ${name}`,
    start: (name) => `docker start ${name}`,
    restart: (name) => `docker restart ${name}`,
    restartDaemon: 'systemctl restart docker',
  },
};
