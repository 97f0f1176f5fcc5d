// Runs the commands of systemd units with the environment that systemd gives them, and records what they send to a real
// notification socket. It is no service manager: the test decides when to start, restart and stop.
import { cpSync, readdirSync, readFileSync, writeFileSync } from 'node:fs';
import { type Ended, LAUNCHER, type Running, type Workbench } from './reknit-command.js';

/** Node cannot open a Unix datagram socket. Reading a message without its descriptor releases systemd-notify's barrier. */
const LISTENER = `
import socket, sys
listener = socket.socket(socket.AF_UNIX, socket.SOCK_DGRAM)
listener.bind(sys.argv[1])
print('listening', flush=True)
while True: print(listener.recv(4096).decode(), flush=True)
`;

/** Numbers the notification sockets, also across reinstallations of a machine. */
let starts = 0;

/** One machine of `reknit init`, with /etc/reknit and /var/lib/reknit moved below the workbench. */
export class Machine {
  readonly etc: string;
  readonly data: string;
  readonly #bench: Workbench;
  readonly #name: string;

  constructor(bench: Workbench, name: string) {
    this.#bench = bench;
    this.#name = name;
    this.etc = bench.path(name, 'etc');
    this.data = bench.path(name, 'data');
    cpSync(bench.path('fleet/machines', name), this.etc, { recursive: true });
    for (const file of readdirSync(this.etc).filter((each) => /\.(service|yaml|env)$/.test(each)))
      this.install(file, readFileSync(`${this.etc}/${file}`, 'utf8'));
  }

  install(file: string, text: string): void {
    const moved = text.replaceAll('/etc/reknit', this.etc).replaceAll('/var/lib/reknit', this.data);
    writeFileSync(`${this.etc}/${file}`, moved.replaceAll('/usr/local/bin/reknit', LAUNCHER));
  }

  /** Runs a command as an operator on this machine would. */
  run(...words: readonly string[]): Ended {
    this.#bench.environment = { XDG_STATE_HOME: this.#bench.path(this.#name, 'state') };
    return this.#bench.run(...words);
  }

  async start(unit: string = 'reknit.service'): Promise<Service> {
    const text = readFileSync(`${this.etc}/${unit}`, 'utf8').replaceAll('%i', this.#name);
    const setting = (key: string): string => new RegExp(`^${key}=(.*)$`, 'm').exec(text)?.[1] ?? '';
    const socket = this.#bench.path(this.#name, `notify-${starts++}`);
    const notices = this.#bench.startProgram('python3', '-c', LISTENER, socket);
    await notices.said(/listening/);
    const file = setting('EnvironmentFile') === '' ? '' : readFileSync(setting('EnvironmentFile'), 'utf8');
    const variables = [...setting('Environment').split(' '), ...file.split('\n')].filter((line) => /^\w+=/.test(line));
    const common = [...variables, `NOTIFY_SOCKET=${socket}`, `XDG_STATE_HOME=${this.#bench.path(this.#name, 'state')}`];
    const launch = (script: string, ...more: readonly string[]): Running =>
      this.#bench.startProgram('env', ...common, ...more, 'sh', '-c', script);
    const main = launch(`echo "pid $$"; export WATCHDOG_PID=$$; exec ${setting('ExecStart')}`, 'WATCHDOG_USEC=4000000');
    const pid = Number(await main.said(/pid (\d+)\n/));
    const execStop = (mainProcess: 'alive' | 'ended'): Promise<Ended> =>
      launch(
        `exec ${setting('ExecStop').replaceAll('$$', () => '$')}`,
        ...(mainProcess === 'alive' ? [`MAINPID=${pid}`] : []),
      ).ended();
    return { main, pid, notices, execStop };
  }
}

export interface Service {
  readonly main: Running;
  readonly pid: number;
  /** Its output is what systemd would have received. */
  readonly notices: Running;
  /** systemd sets MAINPID only while the main process lives. */
  readonly execStop: (mainProcess: 'alive' | 'ended') => Promise<Ended>;
}
