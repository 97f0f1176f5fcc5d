// Declares `reknit job`. Its code is loaded when it runs.
import type { ReknitCommand } from '../command.js';

export function addJob(program: ReknitCommand): void {
  const job = program
    .command('job')
    .summary('List, start or stop the runs of a job')
    .description(
      'A component with  schedule:  is a job that runs at certain times. "reknit status" shows its last and its next run, and "reknit pause" holds its runs back.',
    )
    .examples('job runs report', 'job run report', 'job stop report');
  job
    .command('runs')
    .summary('List the recent runs of a job, or show one with its output')
    .description(
      'Lists the recent runs of a scheduled or one-shot job on all hosts, the newest last, with their host, length and outcome. Given the id of a run, it also shows the end of its output. Exit code 3: no agent answers.',
    )
    .argument('<name>', 'the job')
    .argument('[id]', 'the id of a run, its beginning, or "last"')
    .locates()
    .json('job-runs')
    .examples('job runs report', 'job runs report last', 'job runs report --json')
    .routes()
    .asksAnyHost()
    .runs(async (name, id, options) => (await import('./job.js')).runs(name, id, options));
  job
    .command('run')
    .summary('Start a run of a scheduled job now')
    .description(
      'Starts one run, on this host if it may run the job, and waits for its end. That also works during a pause, and changes no due time. It is refused while another run is under way. Exit code 0: the run has succeeded; 1: it has failed, or was refused; 3: no agent answers.',
    )
    .argument('<name>', 'the job')
    .option('--no-wait', 'return as soon as the run has started')
    .option('--force', 'give up the run of a lost host, which must be switched off, and forget runs that lie ahead of the clock')
    .locates()
    .json('job-runs')
    .examples('job run report', 'job run report --no-wait', 'job run cleanup --host b')
    .routes({ fleet: true })
    .runs(async (name, options) => (await import('./job.js')).run(name, options));
  job
    .command('stop')
    .summary('Stop the present run of a scheduled job')
    .description(
      'Stops the run that is under way, and pages nobody. The next one starts at its due time. Exit code 1: no run is under way; 3: no agent answers.',
    )
    .argument('<name>', 'the job')
    .locates()
    .json('job-runs')
    .examples('job stop report')
    .routes()
    .runs(async (name, options) => (await import('./job.js')).stop(name, options));
}
