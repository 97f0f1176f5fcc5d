// Reads `pages:`, the channels that tell humans about faults that no ladder could repair.
import type { PageSpec } from '../agent/agent-config.js';
import type { Field } from './yaml-reader.js';

const WEBHOOK = 'a URL, http:// or https://';
const WORDS = 'a program and its arguments, such as [/usr/local/bin/page, on-call]';

/** Reports a mistake and returns undefined if the entry is wrong. */
export function readPage(field: Field): PageSpec | undefined {
  const fields = field.fields('{ webhook: URL } or { command: [program, arguments] }');
  if (fields === undefined) return undefined;
  const [webhook, command] = [fields.get('webhook'), fields.get('command')];
  const resolved = fields.get('resolved').flag();
  fields.close();
  if (webhook.isPresent && command.isPresent) return command.fail('stands beside webhook: expected one of them');
  const spec = webhook.isPresent ? webhookIn(webhook) : commandIn(command);
  return spec !== undefined && resolved === true ? { ...spec, resolved } : spec;
}

function webhookIn(field: Field): PageSpec | undefined {
  const webhook = field.text(WEBHOOK);
  if (webhook === undefined) return undefined;
  return /^https?:\/\/./.test(webhook) ? { webhook } : field.wrong(WEBHOOK);
}

function commandIn(field: Field): PageSpec | undefined {
  if (!field.isList) return field.wrong(WORDS);
  const [program, ...args] = field.list(WORDS).flatMap((word) => word.text('a text') ?? []);
  return program === undefined ? field.wrong(WORDS) : { command: [program, ...args] };
}
