// Runs the rounds of a soak until enough are done or the time is up, and sums up what they report. A soak's plan is:
//
//   { rounds: 30,                                           how many, if the command line sets no limit
//     roundsMax, jobs,                                      optional: how many exist, and how many run at once
//     open: async () => ({
//       round: async ({ number, seed }) => ({ line: 'what happened', objections: [], figures: { kills: 1 } }),
//       conclude: async () => ({ objections: [] }),         optional: what is only known at the end
//       close: async () => {},                              optional; it is called however the soak ends
//   }) }
//
// The exit code is 1 after an objection. SIGINT ends the soak after the rounds that are under way, with 130.
import { writeFileSync } from 'node:fs';

const PROGRESS_EVERY_MS = 10_000;
/** This many objections are kept as text, and more are only counted, so that a failing soak does not fill the memory. */
const OBJECTIONS_MAX = 100;

/** Combines the limits of the command line with those of a plan. */
export function limitsOf({ rounds, minutes = Infinity, json }, plan = {}) {
  const wanted = rounds ?? (minutes === Infinity ? plan.rounds : Infinity);
  return { rounds: Math.min(wanted, plan.roundsMax ?? Infinity), minutes, json };
}

/** Sums what rounds report. */
export class Totals {
  rounds = 0;
  /** @type {Record<string, number>} */
  figures = {};
  /** @type {string[]} */
  objections = [];
  objected = 0;

  /**
   * @param {{ objections?: string[], figures?: Record<string, number> }} report
   * @returns {string[]} its objections, as far as they are kept in words
   */
  add({ objections = [], figures = {} }) {
    const kept = objections.slice(0, OBJECTIONS_MAX - this.objections.length);
    this.objected += objections.length;
    this.objections.push(...kept);
    for (const [name, value] of Object.entries(figures)) this.figures[name] = (this.figures[name] ?? 0) + value;
    return kept;
  }

  describe() {
    const figures = Object.entries(this.figures).map(([name, value]) => `${Math.round(value).toLocaleString('en-US')} ${name}`);
    return [`${this.rounds} rounds`, ...figures, `${this.objected} objections`].join(', ');
  }
}

/** @param parts for tests: the clock in milliseconds, where lines go, and what tells of an interruption */
export async function runSoak(soak, limits, parts = {}) {
  const { clock = () => performance.now(), say = console.log, onInterrupt = interruptions } = parts;
  const begun = clock();
  const seconds = () => Math.round((clock() - begun) / 1000);
  const totals = new Totals();
  let interrupted = false;
  const forget = onInterrupt(() => {
    interrupted = true;
    say('interrupted: ending after the rounds that are under way');
  });
  const note = (report) => {
    for (const line of report?.lines ?? []) say(line);
    // Print objections at once, so that a long soak does not hide an early failure.
    for (const objection of totals.add(report ?? {})) say(`✗ ${objection}`);
  };
  const progress = setInterval(() => say(`${seconds()} s: ${totals.describe()}`), PROGRESS_EVERY_MS);
  let session;
  try {
    session = await soak.open();
    await makeRounds({
      soak,
      session,
      limits,
      note,
      say,
      totals,
      goesOn: () => !interrupted && clock() - begun < limits.minutes * 60_000,
    });
    note(await session.conclude?.());
  } catch (error) {
    note({ objections: [`the soak itself failed: ${error instanceof Error ? error.stack : error}`] });
  } finally {
    clearInterval(progress);
    forget();
    await session?.close?.();
  }
  say(`${totals.objected === 0 ? '✔' : '✗'} ${soak.name}: ${totals.describe()}, ${seconds()} s`);
  const exitCode = totals.objected > 0 ? 1 : interrupted ? 130 : 0;
  if (limits.json !== undefined) writeFileSync(limits.json, resultOf(soak, totals, seconds(), exitCode));
  return exitCode;
}

/** Runs as many rounds at once as the soak allows. A round that throws is an objection, and the others continue. */
async function makeRounds({ soak, session, limits, note, say, totals, goesOn }) {
  let next = 1;
  const worker = async () => {
    while (next <= limits.rounds && goesOn()) {
      const number = next++;
      const seed = soak.seed === undefined ? undefined : soak.seed + number - 1;
      const report = await session.round({ number, seed }).catch((error) => ({
        objections: [`${error instanceof Error ? error.message : error}`],
      }));
      totals.rounds++;
      const title = Number.isFinite(limits.rounds) ? `${number}/${limits.rounds}` : `${number}`;
      if (report.line !== undefined) say(`${title}  ${report.line}`);
      note({ ...report, objections: (report.objections ?? []).map((objection) => `round ${number}: ${objection}`) });
    }
  };
  await Promise.all(Array.from({ length: soak.jobs ?? 1 }, worker));
}

function resultOf({ name, seed }, { rounds, figures, objections, objected }, seconds, exitCode) {
  const endedAt = new Date().toISOString();
  return `${JSON.stringify({ soak: name, seed, endedAt, node: process.version, seconds, rounds, figures, objected, objections, exitCode }, null, 1)}\n`;
}

function interruptions(onInterrupt) {
  process.once('SIGINT', onInterrupt);
  process.once('SIGTERM', onInterrupt);
  return () => {
    process.removeListener('SIGINT', onInterrupt);
    process.removeListener('SIGTERM', onInterrupt);
  };
}
