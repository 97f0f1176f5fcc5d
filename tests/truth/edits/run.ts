// Makes the edits of a plan in virtual time as an operator would: a dry run, the command, and a look at the status.
import { readFileSync, writeFileSync } from 'node:fs';
import { applyFile } from '@reknit/operations/apply';
import { OperationError } from '@reknit/operations/common';
import type { Change } from '@reknit/rollout';
// An apply imports this when it first tries a backup, which would take virtual time.
import '../../../packages/operations/src/backup/try-backup-place.js';
import { OPERATOR } from '../virtual/commands.js';
import { VirtualWorld } from '../virtual/virtual-world.js';
import type { Host } from '../world.js';
import type { Edit, EditPlan, File } from './draw.js';
import { judgeEdit, LOOK_EVERY_MS, type Made, type Sight } from './judge.js';

const HEALTHY_WITHIN_MS = 120_000;
/** By then the instances and the primary of a lost host are elsewhere. */
const LOSS_MS = 25_000;

export interface EditReport {
  readonly transcript: string[];
  readonly violations: string[];
  readonly made: Made[];
  readonly figures: Record<Made['outcome'], number>;
}

/** A run ends with its first violation. */
export async function runEdits(plan: EditPlan): Promise<EditReport> {
  const run = new EditRun(plan);
  const { world, report } = run;
  await world.time.during(run.makeAll()).catch((error: Error) => report.violations.push(`${run.title}: ${error.stack}`));
  await world.time.during(world.close());
  return report;
}

class EditRun {
  readonly world: VirtualWorld;
  readonly report: EditReport = { transcript: [], violations: [], made: [], figures: { applied: 0, refused: 0, undone: 0 } };
  title = 'the start';
  readonly #plan: EditPlan;
  readonly #path: string;
  /** Each removal is meant, and so it is confirmed. */
  readonly #everDeclared: Set<string> = new Set();
  #named: Change[] = [];
  #refusals: string[] = [];
  #warnings: string[] = [];

  constructor(plan: EditPlan) {
    this.#plan = plan;
    this.world = new VirtualWorld({ ...plan, steps: [] }, (_, host, text) =>
      this.#note(`  ${host}: ${text.replace(/ \{".*/, '')}`),
    );
    this.#path = this.world.pathOf('reknit.yaml');
    writeFileSync(this.world.pathOf('edited.env'), 'COLOUR=blue\n');
    writeFileSync(this.world.pathOf('pager-url'), 'pager/\n', { mode: 0o600 });
    this.world.makeDirectory('/usr');
  }

  async makeAll(): Promise<void> {
    const { world, report } = this;
    const { hosts, workload, first, edits } = this.#plan;
    let present: File = { ...JSON.parse(readFileSync(this.#path, 'utf8')), backup: undefined };
    first?.(present);
    this.#write(present);
    await world.start();
    await this.#awaitHealth();
    for (const draw of edits) {
      const edit = draw(present);
      this.title = `${workload} on ${hosts}: ${edit.text} (${edit.way} on ${edit.hosts}${edit.lost ? `, without ${edit.lost}` : ''})`;
      this.#note(this.title);
      const made = await this.#make(edit, present);
      report.made.push(made);
      report.figures[made.outcome]++;
      report.violations.push(...judgeEdit(made).map((text) => `${this.title}: ${text}`));
      if (report.violations.length > 0) return;
      if (made.outcome === 'applied') present = edit.file;
    }
  }

  async #make(edit: Edit, present: File): Promise<Made> {
    const { world } = this;
    // The loss of the only copy would be the checker's doing.
    const lost = edit.lost === undefined || this.#look().copies.join() === edit.lost ? [] : [edit.lost];
    await world.apply({ kind: 'lose-hosts', hosts: lost });
    await world.wait(lost.length * LOSS_MS);
    [this.#named, this.#refusals, this.#warnings] = [[], [], []];
    this.#write(edit.file);
    const during = [this.#look()];
    const command = this.#carryOut(edit, present);
    let outcome: Made['outcome'] | undefined;
    while (outcome === undefined) {
      outcome = await Promise.race([command, world.wait(LOOK_EVERY_MS).then(() => undefined)]);
      during.push(this.#look());
    }
    this.#note(`${outcome} ${this.#refusals.join(' | ')} ${JSON.stringify(this.#named)}`);
    if (outcome !== 'applied') this.#write(present);
    await world.apply({ kind: 'start-hosts', hosts: lost });
    await this.#awaitHealth();
    return {
      edit,
      present,
      named: this.#named,
      warnings: this.#warnings,
      refusals: this.#refusals,
      outcome,
      during,
      settled: this.#look(),
    };
  }

  async #carryOut({ way, hosts, whileDown }: Edit, present: File): Promise<Made['outcome']> {
    if (way === 'fleet') return await this.#apply(hosts[0]!, (file, options) => applyFile(file, { ...options, fleet: true }));
    for (const [at, host] of hosts.entries()) {
      const outcome = way === 'up' ? await this.#restart(host, whileDown) : await this.#apply(host, applyFile);
      if (outcome === 'applied') continue;
      this.#write(present);
      for (const changed of hosts.slice(0, at).toReversed()) await this.#apply(changed, applyFile);
      return at === 0 ? outcome : 'undone';
    }
    return 'applied';
  }

  async #restart(host: Host, whileDown: Edit['whileDown']): Promise<'applied'> {
    await this.world.apply({ kind: 'stop-host', host });
    whileDown?.(this.world);
    await this.world.apply({ kind: 'start-hosts', hosts: [host] });
    await this.#awaitHealth();
    return 'applied';
  }

  /** What the dry run accepts, the command must not refuse. */
  async #apply(host: Host, apply: typeof applyFile): Promise<Made['outcome']> {
    const run = async (dryRun: boolean) => {
      const { time } = this.world;
      // The checks before the plan read real key files, and try the real folder of a backup.
      time.expectsRealWork = /"backup"|"pager-url"/.test(readFileSync(this.#path, 'utf8'));
      const endChecks = (): void => void (time.expectsRealWork = false);
      const onPlanned = (_: unknown, warnings: readonly string[]): void => {
        endChecks();
        if (dryRun) this.#warnings.push(...warnings);
      };
      return await this.world
        .runOn(host, async () => await apply(this.#path, { ...OPERATOR, dryRun, onPlanned, confirm: [...this.#everDeclared] }))
        .finally(endChecks);
    };
    const preview = await run(true).catch((error) => (error instanceof OperationError ? error : Promise.reject(error)));
    if (preview instanceof OperationError) {
      this.#refusals.push(preview.message);
      return 'refused';
    }
    this.#named.push(...preview.changes);
    const { rollout } = await run(false);
    for (const step of rollout?.steps ?? []) this.#note(`  ${JSON.stringify(step)}`);
    return (rollout?.phase ?? 'applied') === 'applied' ? 'applied' : 'undone';
  }

  /** Hosts that are changed one by one differ for a while. No nginx runs here, so a file that watches one is rightly degraded. */
  async #awaitHealth(): Promise<void> {
    const { world } = this;
    const expected = /"(pidFile|proxy)":"/.test(readFileSync(this.#path, 'utf8')) ? /^(revision|proxy)/ : /^revision/;
    for (const deadline = world.now() + HEALTHY_WITHIN_MS; ;) {
      await world.wait(1500);
      const statuses = await Promise.all(this.#plan.hosts.map((host) => world.status(host)));
      const ill = statuses
        .flatMap(({ conditions = [] }) => conditions)
        .find(({ id, state }) => state !== 'ok' && !expected.test(id));
      if (ill === undefined) return;
      if (world.now() > deadline)
        return void this.report.violations.push(`${this.title}: not-recovered: ${ill.id}: ${ill.reason}`);
    }
  }

  #look(): Sight {
    const { databases } = this.world;
    const { serves, breaches = [] } = databases?.look() ?? {};
    const serving = this.#plan.hosts.flatMap((host) =>
      this.world
        .machineOn(host)
        .serving.map(({ subject, process, env }) => ({ subject, host, pid: process.identity.pid, port: env.PORT })),
    );
    const copies = (databases?.all ?? [])
      .filter(({ process, log }) => process !== undefined && log[0] === 1)
      .map(({ name }) => name);
    return { serving, copies, takesWrites: serves === 'writes', breaches };
  }

  #write(file: File): void {
    for (const name of Object.keys(file.components ?? {})) this.#everDeclared.add(name);
    writeFileSync(this.#path, JSON.stringify(file));
  }

  #note(text: string): void {
    this.report.transcript.push(`${new Date(this.world.now()).toISOString().slice(14, 21)} ${text}`);
  }
}
