// Generates the text between the two marks in each docs/runbooks/<class>.md from the fault catalogue.
import { readFileSync, writeFileSync } from 'node:fs';
import { pathToFileURL } from 'node:url';

/** @typedef {import('@reknit/recovery').FaultClass} FaultClass */

const BEGIN = '<!--docs:runbooks-->';
const END = '<!--/docs:runbooks-->';

/** @param {string} name */
const pageOf = (name) => new URL(`../docs/runbooks/${name}.md`, import.meta.url);

/** @param {readonly string[]} names */
const links = (names) => names.map((name) => `[${name}](${name}.md)`).join(', ');

/** @param {number} ms */
const duration = (ms) => (ms === 0 ? 'none' : ms % 60_000 === 0 ? `${ms / 60_000} min` : `${ms / 1000} s`);

/** @param {string} action */
const actionName = (action) => `\`${action}\`${action === 'throttle' ? ' (if the driver offers it)' : ''}`;

/** Renders the generated part of a runbook, with both marks. @param {FaultClass} fault */
export function renderClass(fault) {
  const ladder = fault.ladder.map((rung) => rung.map(actionName).join(' and ')).join(', then ');
  const source = `../../packages/recovery/src/faults/${fault.name}.ts`;
  return [
    BEGIN,
    `[Evidence](${source}) distinguishes it from ${links(fault.neighbours)}.`,
    `**Ladder:** ${ladder}.${fault.mode === 'passive' ? ' The repair needs approval.' : ''} Cooldown: ${duration(fault.cooldownMs)}.`,
    END,
  ].join('\n');
}

/** @param {string} page @param {FaultClass} fault */
export function withClass(page, fault) {
  const begin = page.indexOf(BEGIN);
  const end = page.indexOf(END);
  if (begin < 0 || end < 0) throw new Error(`docs/runbooks/${fault.name}.md lacks its marks: ${BEGIN} and ${END}`);
  return page.slice(0, begin) + renderClass(fault) + page.slice(end + END.length);
}

if (import.meta.url === pathToFileURL(process.argv[1] ?? '').href) {
  const { CATALOGUE } = await import('@reknit/recovery');
  for (const fault of CATALOGUE) {
    const file = pageOf(fault.name);
    writeFileSync(file, withClass(readFileSync(file, 'utf8'), fault));
  }
  console.log(`${CATALOGUE.length} runbooks written`);
}
