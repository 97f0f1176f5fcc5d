// This file renders a run as one self-contained page. Each member has a timeline with its processes, leadership, faults and
// messages. Below are the clients' operations, with those of the violation marked. The page's script draws it from embedded
// data.
import type { SimulationReport } from '../cluster/options.js';
import type { Operation } from '../history/operation.js';
import { PAGE_SCRIPT } from './page-script.js';
import type { Recording } from './recording.js';

export interface RunPageOptions {
  readonly report: SimulationReport;
  readonly recording: Recording;
  /** The command that replays the run. */
  readonly replay: string;
}

export function runPage({ report, recording, replay }: RunPageOptions): string {
  const { seed, protocol, violations, virtualMs, operations, digest } = report;
  const verdict = violations.length === 0 ? 'clean' : 'violated';
  const title = `Reknit: ${protocol}, seed ${seed}, ${verdict}`;
  const listed = violations.map(({ rule, detail }) => `<li><b>${escaped(rule)}</b> ${escaped(detail)}</li>`).join('\n');
  const facts = `${(virtualMs / 1000).toFixed(1)} virtual seconds, ${operations} operations, ${report.faults.length} faults, digest ${digest}`;
  return `<!doctype html>
<html lang="en">
<head>
<meta charset="utf-8">
<meta name="viewport" content="width=device-width">
<title>${escaped(title)}</title>
<style>${PAGE_STYLE}</style>
</head>
<body>
<h1>${escaped(protocol)}, seed ${seed} <span class="${verdict}">${verdict}</span></h1>
<p>${escaped(facts)}</p>
<p><code>${escaped(replay)}</code></p>
<ul class="violations">${listed}</ul>
<p class="keys"><span class="up">up</span> <span class="leads">leads “default”</span> <span class="fault">fault</span>
<span class="message">message</span> <span class="done">operation</span> <span class="unknown">outcome unknown</span>
<span class="wrong">violated</span> Drag to move, turn the wheel to zoom, double-click for the whole run.</p>
<canvas id="run" tabindex="0" aria-label="time lines of the run"></canvas>
<p id="under"></p>
<script type="application/json" id="data">${dataOf(report, recording)}</script>
<script>${PAGE_SCRIPT}</script>
</body>
</html>
`;
}

function dataOf(report: SimulationReport, recording: Recording): string {
  const { members, lives, reigns, faults, messages, messagesDropped, violations, endedAt } = recording;
  const indexOf = new Map(members.map((name, at) => [name, at] as const));
  const marked = new Set(blamed(report).map(({ id }) => id));
  const data = {
    members,
    endedAt,
    messagesDropped,
    lives: lives.map(({ member, from, to }) => [indexOf.get(member), from, to ?? endedAt]),
    reigns: reigns
      .filter(({ keyspace }) => keyspace === 'default')
      .map(({ at, member, round }) => [at, indexOf.get(member), round]),
    faults: faults.map(({ at, number, kind }) => [at, number, kind]),
    messages: messages.map(({ from, to, sentAt, at, bytes }) => [indexOf.get(from), indexOf.get(to), sentAt, at, bytes]),
    violations: violations.map(({ at, violation: { rule } }) => [at, rule]),
    operations: recording.operations.map((operation) => rowOf(operation, marked.has(operation.id))),
  };
  // A closing tag in a string would end the script.
  return JSON.stringify(data).replaceAll('<', '\\u003c');
}

/** Returns the few operations that no order explains. */
function blamed({ judgement }: SimulationReport): readonly Operation[] {
  return judgement?.linearizability.kind === 'violation' ? judgement.linearizability.operations : [];
}

function rowOf({ client, kind, key, value, invokedAt, returnedAt, outcome }: Operation, wrong: boolean) {
  const seen = outcome.kind === 'ok' && outcome.seen.kind === 'value' ? `, saw ${shortened(outcome.seen.value)}` : '';
  const result = outcome.kind === 'ok' ? `revision ${outcome.revision}${seen}` : `${outcome.kind}: ${outcome.reason}`;
  const text = `client ${client} ${kind} ${key}${value === undefined ? '' : ` ← ${shortened(value)}`}: ${result}`;
  return [client, invokedAt, returnedAt ?? null, outcome.kind, text, wrong ? 1 : 0];
}

const shortened = (value: string): string => (value.length > 24 ? `${value.slice(0, 24)}…` : value);

const ESCAPES: Readonly<Record<string, string>> = { '&': '&amp;', '<': '&lt;', '>': '&gt;', '"': '&quot;' };

const escaped = (text: string): string => text.replace(/[&<>"]/g, (character) => ESCAPES[character]!);

const PAGE_STYLE = `
:root { color-scheme: light dark; --text: #1d2733; --faint: #8a97a6; --paper: #ffffff; --up: #c9d6e3; --leads: #2f7d4f;
  --fault: #c77700; --message: #7aa5d6; --done: #5b6b7d; --unknown: #b58900; --wrong: #d02f2f; }
@media (prefers-color-scheme: dark) { :root { --text: #e4ebf2; --faint: #7d8a98; --paper: #12171d; --up: #33414f;
  --leads: #4fb37a; --fault: #f0a030; --message: #44688f; --done: #93a3b5; --unknown: #d8b040; --wrong: #ff6b6b; } }
body { margin: 1.5rem; background: var(--paper); color: var(--text); font: 15px/1.5 system-ui, sans-serif; }
h1 { margin: 0; font-size: 1.4rem; }
p { margin: .3rem 0; }
code { font-size: .9em; overflow-wrap: anywhere; }
canvas { display: block; width: 100%; margin-top: .8rem; cursor: grab; }
#under { min-height: 1.5em; font-variant-numeric: tabular-nums; }
.violations { margin: .4rem 0; padding-left: 1.2rem; overflow-wrap: anywhere; }
.violations b, .violated, .wrong { color: var(--wrong); }
.clean { color: var(--leads); }
.keys { color: var(--faint); }
.keys span::before { content: ''; display: inline-block; width: .8em; height: .8em; margin: 0 .3em 0 .8em; border-radius: 2px; background: currentColor; }
.keys .up { color: var(--up); } .keys .leads { color: var(--leads); } .keys .fault { color: var(--fault); }
.keys .message { color: var(--message); } .keys .done { color: var(--done); } .keys .unknown { color: var(--unknown); }
`;
