// A machine in QEMU, emulated in software and without a network device, that runs shell commands one after the other.
import { type ChildProcess, spawn } from 'node:child_process';
import { once } from 'node:events';
import { readFileSync } from 'node:fs';
import { createInterface } from 'node:readline';
import type { Image } from './image.js';

/** Emulation is slow, so the boot leaves out the devices and terminals that nobody needs. */
const KERNEL_ARGUMENTS = [
  'root=/dev/vda rw console=ttyS0 quiet mitigations=off',
  ...['systemd-udev-trigger.service', 'getty.target'].map((unit) => `systemd.mask=${unit}`),
].join(' ');

/**
 * While the machine computes, its clock counts instructions, one for each nanosecond. With the host's clock it would seem about
 * 30 times as slow as a real one, or slower on a busy host, and the agent would rightly replace a member that stalls.
 */
const CLOCK = '-icount shift=0,sleep=on';

export interface Outcome {
  readonly code: number;
  readonly output: string;
}

export class VirtualMachine {
  readonly #qemu: ChildProcess;
  readonly #lines: AsyncIterator<string>;
  readonly #console: string;
  #last: Promise<unknown>;
  #unanswered = 0;

  constructor({ kernel, initrd, disk }: Image) {
    this.#console = `${disk}.console`;
    const machine = `-accel tcg ${CLOCK} -cpu Westmere -smp 1 -m 2G -nic none -display none -monitor none`.split(' ');
    const boot = ['-kernel', kernel, '-initrd', initrd, '-append', KERNEL_ARGUMENTS];
    const devices = ['-drive', `file=${disk},format=raw,if=virtio`, '-serial', `file:${this.#console}`, '-serial', 'stdio'];
    this.#qemu = spawn('qemu-system-x86_64', [...machine, ...boot, ...devices], { stdio: ['pipe', 'pipe', 'inherit'] });
    this.#lines = createInterface(this.#qemu.stdout!)[Symbol.asyncIterator]();
    this.#last = this.#line(/booted$/);
  }

  async try(script: string): Promise<Outcome> {
    const encoded = Buffer.from(script).toString('base64');
    const command = `echo ${encoded} | base64 -d >/run/script; HOME=/root sh /run/script </dev/null >/run/output 2>&1`;
    const [, code, output = ''] = await this.#ask(`${command}; echo "ended $? $(base64 -w0 /run/output)"`, /ended (\d+) (\S*)$/);
    return { code: Number(code), output: Buffer.from(output, 'base64').toString().trim() };
  }

  /** Returns the output. The first command that fails ends the script, and the error shows the end of the journal. */
  async run(script: string): Promise<string> {
    const { code, output } = await this.try(`set -e\n${script}`);
    if (code === 0) return output;
    throw new Error(`${script}\nended with ${code}:\n${output}\n${(await this.try('journalctl -b -n 40 -o cat')).output}`);
  }

  /** Returns the end of the journal, or of the console if the shell is stuck in a command. */
  async diagnosis(): Promise<string> {
    if (this.#unanswered > 0) return readFileSync(this.#console, 'utf8').slice(-4000);
    return (await this.try('journalctl -n 80 -o short-monotonic; systemctl list-jobs; ps -eo pid,etimes,args | grep -v ]$'))
      .output;
  }

  async reboot(): Promise<void> {
    await this.#ask('systemctl reboot', /booted$/);
  }

  async powerOff(): Promise<void> {
    if (this.#qemu.kill('SIGKILL')) await once(this.#qemu, 'exit');
  }

  #ask(line: string, answer: RegExp): Promise<RegExpExecArray> {
    const asked = this.#last.then(() => {
      this.#qemu.stdin!.write(`${line}\n`);
      return this.#line(answer);
    });
    this.#last = asked;
    this.#unanswered++;
    return asked.finally(() => this.#unanswered--);
  }

  async #line(pattern: RegExp): Promise<RegExpExecArray> {
    for (;;) {
      const { done, value } = await this.#lines.next();
      if (done) throw new Error('QEMU has ended');
      const match = pattern.exec(value);
      if (match !== null) return match;
    }
  }
}
