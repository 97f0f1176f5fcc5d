// Telegram's Bot API and ntfy, which both push a message to a phone.
import { fieldsOf, type PageFormat, severityOf, unconfirmedBy } from './format.js';
import { fitted, messageFor, titleOf, withoutMarkup } from './message.js';

/** Telegram takes 4096 characters. ntfy turns a message of over 4096 bytes into an attachment. */
const TEXT_BYTES_MAX = 4000;

export const telegram: PageFormat = {
  request: (page, { chat }) => ({
    body: { chat_id: chat, text: messageFor(page, TEXT_BYTES_MAX, withoutMarkup), link_preview_options: { is_disabled: true } },
  }),
  refusal: (answer) => (fieldsOf(answer).ok === true ? undefined : unconfirmedBy('Telegram')),
  cures: {
    400: 'check  chat: , and write to the bot once or add it to that group',
    401: 'check the token of the bot in the URL',
    403: 'unblock the bot, or let it write to that chat',
    404: 'the URL must be https://api.telegram.org/botTOKEN/sendMessage',
  },
};

/** With the highest priority a phone can ring during "Do not disturb". */
const NTFY_PRIORITIES = { critical: 'urgent', warning: 'default' } as const;

export const ntfy: PageFormat = {
  request: (page) => ({
    query: { title: titleOf(page), priority: NTFY_PRIORITIES[page.resolved ? 'warning' : severityOf(page)] },
    // The title has the first line.
    text: fitted(page.text.slice(page.text.indexOf('\n') + 1), TEXT_BYTES_MAX, withoutMarkup),
  }),
  refusal: (answer) => (fieldsOf(answer).event === 'message' ? undefined : unconfirmedBy('ntfy')),
  cures: {
    400: 'end the URL with the topic, as in https://ntfy.sh/TOPIC',
    403: 'send a token that may write to the topic, in the header Authorization',
    404: 'end the URL with the topic, which has only letters, digits, - and _',
  },
};

/** ntfy publishes any body, and answers with the message that it has made of it. A long body becomes an attachment. */
export function objectionByNtfy(answer: string): string | undefined {
  const { event, topic, message, attachment } = fieldsOf(answer);
  const isRaw = attachment !== undefined || `${message}`.startsWith('{"format":');
  return event === 'message' && typeof topic === 'string' && isRaw
    ? 'ntfy shows it as raw JSON; add  format: ntfy  to this webhook'
    : undefined;
}
