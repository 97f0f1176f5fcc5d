// What each service is sent, and how its answers are judged. Local servers stand in for the services.
import { createServer, type ServerResponse } from 'node:http';
import { text as readText } from 'node:stream/consumers';
import { PAGE_FORMATS, type PageFormatName } from '@reknit/config';
import { expect, onTestFinished, test, vi } from 'vitest';
import { listenOnLoopback } from '../../../../tests/support/listen.js';
import { FORMATS } from '../../src/agent/channels/formats/catalogue.js';
import type { Page } from '../../src/agent/channels/formats/format.js';
import { findPageProblems, pageSecrets } from '../../src/agent/channels/values.js';
import { channelOf } from '../../src/agent/pages.js';

const rows = 'to fix   start it\nmore     reknit why web';
const page = { key: 'web-x/1', at: 5, incident: 'web-x', subject: 'web', text: `web is down\n${rows}`, host: 'a' };
const text = `Reknit: ${page.text}`;
const sent = (format: PageFormatName, change: Partial<Page> = {}): string => {
  const request = FORMATS[format].request({ ...page, ...change }, { now: 1e6, secret: 'key' });
  return JSON.stringify(request.text ?? request.body);
};

async function service(answer: string | ((response: ServerResponse) => unknown)) {
  const got: { readonly query: object; readonly body: unknown }[] = [];
  const server = createServer(async (request, response) => {
    const query = Object.fromEntries(new URLSearchParams(request.url!.split('?')[1]));
    const body = await readText(request);
    got.push({ query, body: request.headers['content-type'] === 'application/json' ? JSON.parse(body) : body });
    if (typeof answer === 'string') response.end(answer);
    else answer(response);
  });
  const port = await listenOnLoopback(server);
  return { webhook: `http://127.0.0.1:${port}`, got };
}

const card = { type: 'AdaptiveCard', body: text.split('\n').map((line) => ({ inlines: [{ type: 'TextRun', text: line }] })) };
const event = {
  routing_key: 'hidden',
  event_action: 'trigger',
  payload: { summary: 'web is down', source: 'a', severity: 'critical' },
};

// The signatures were computed with `openssl dgst -sha256 -hmac`.
test.each([
  ['slack', 'ok', { text, mrkdwn: false }, {}],
  ['discord', '{"id":"1"}', { content: expect.stringContaining(text), allowed_mentions: { parse: [] } }, { wait: 'true' }],
  ['teams', '', { type: 'message', attachments: [{ content: card }] }, {}],
  ['pagerduty', '{"status":"success"}', event, {}],
  ['telegram', '{"ok":true}', { chat_id: '-100', text }, {}],
  ['ntfy', '{"event":"message"}', rows, { title: 'Reknit: web is down', priority: 'urgent' }],
  ['wecom', '{"errcode":0}', { msgtype: 'text', text: { content: text } }, {}],
  [
    'dingtalk',
    '{"errcode":0}',
    { msgtype: 'text', text: { content: text } },
    { timestamp: '1700000000123', sign: 'c8akTGFkpEggZZry4egdBybui96MthIvdyHdQF4/lP8=' },
  ],
  [
    'feishu',
    '{"code":0}',
    { msg_type: 'text', content: { text }, timestamp: '1700000000', sign: 'COQisIChX72nJxx4x3aYSTksCL8Q0x5VbQPAH2n7Nzs=' },
    {},
  ],
] as const)('%s gets its own request, and its confirmation counts', async (format, answer, body, query) => {
  vi.setSystemTime(1_700_000_000_123);
  onTestFinished(() => void vi.useRealTimers());
  const { webhook, got } = await service(answer);
  await channelOf({ webhook: `${webhook}/?token=1`, format, secret: { env: 'KEY' }, chat: '-100' }, { KEY: 'hidden' }).send(page);
  expect(got).toMatchObject([{ body, query: { token: '1', ...query } }]);
});

test('raw JSON on ntfy fails a test, and is a warning for a real page, which has arrived', async () => {
  const published = (message: string) => service(JSON.stringify({ event: 'message', topic: 'ops', message }));
  const channel = channelOf({ webhook: (await published('{"format":1,"key":"x"}')).webhook });
  await expect(channel.send({ ...page, test: true } as Page)).rejects.toThrow('add  format: ntfy');
  await channel.send(page);
  expect(channel.warning?.()).toContain('add  format: ntfy');
  const templated = channelOf({ webhook: (await published('web is down')).webhook });
  await templated.send(page);
  expect(templated.warning?.()).toBeUndefined();
});

test.each(PAGE_FORMATS)('a login page is no confirmation from %s', async (format) => {
  const { webhook } = await service('<html>Log in</html>');
  await expect(channelOf({ webhook, format }).send(page)).rejects.toThrow('not a confirmation');
});

test.each([
  ['dingtalk', '{"errcode":310000,"errmsg":"hidden"}', /310000; check {2}secret:/, 0],
  ['wecom', '{"errcode":45009,"errmsg":"hidden"}', /too many messages/, 60_000],
  ['feishu', '{"code":19024,"msg":"hidden"}', /keyword "Reknit"/, 0],
  ['teams', 'hidden returned HTTP error 429', /error 429/, 0],
] as const)('a refusal in a 200 from %s has a cure, and is not quoted', async (format, answer, reason, retryAfterMs) => {
  const { webhook } = await service(answer);
  const sending = channelOf({ webhook, format }).send(page);
  await expect(sending).rejects.toThrow(reason);
  await expect(sending).rejects.toMatchObject({ retryAfterMs, message: expect.not.stringContaining('hidden') });
});

test.each([
  ['dingtalk', '/robot/send', '{"errcode":-1,"errmsg":""}'],
  ['dingtalk', '/proxy', '{"errcode":310000,"errmsg":""}'],
  ['wecom', '/cgi-bin/webhook/send', '{"errcode":40035,"errmsg":""}'],
  ['feishu', '/proxy', '{"code":19002,"msg":""}'],
])('without a format, a refusal from %s at %s names the format', async (format, path, answer) => {
  const { webhook } = await service(answer);
  await expect(channelOf({ webhook: webhook + path }).send(page)).rejects.toThrow(`format: ${format}`);
});

test('without a format any other 2xx counts, even if its body never ends', async () => {
  const endless = [1, 1e6].map((bytes) => (response: ServerResponse) => response.write('{'.repeat(bytes)));
  for (const answer of ['null', '<html>', '{"code":10000,"msg":"ok"}', '{"errcode":200,"errmsg":"ok"}', ...endless]) {
    const { webhook, got } = await service(answer);
    await channelOf({ webhook }).send(page);
    expect(got).toEqual([{ query: {}, body: { format: 1, ...page, severity: 'critical' } }]);
  }
});

test.each([
  ['30', 30_000],
  ['Mon, 01 Jan 2024 00:02:00 GMT', 120_000],
  ['Sun, 31 Dec 2023 00:00:00 GMT', 0],
  ['9999999999', 3_600_000],
  ['soon', 0],
])('Retry-After: %s asks for %i ms', async (value, retryAfterMs) => {
  const headers = { 'retry-after': value, date: 'Mon, 01 Jan 2024 00:00:00 GMT' };
  const { webhook } = await service((response) => response.writeHead(429, headers).end());
  await expect(channelOf({ webhook }).send(page)).rejects.toMatchObject({ retryAfterMs });
});

test.each(PAGE_FORMATS)('log text stays text for %s', (format) => {
  const log = '<!channel> @all <@U1> <at user_id="all"></at> [here](http://a) ````';
  const body = sent(format, { text: `${log}\nlog      ${log}\n${rows}` });
  if (format === 'discord') expect(body.match(/```/g)).toHaveLength(2);
  else expect(body).not.toMatch(/<[!@a]|@all|\]\(/);
});

test.each(['错', '😀', '&', '"', '`', '@'])('a long text of %s fits each limit, and keeps the command', (character) => {
  const long = { text: `${character.repeat(30_000)}\nlog      ${character.repeat(30_000)}\n${rows}` };
  for (const body of PAGE_FORMATS.map((format) => sent(format, long))) {
    expect(body).toContain('more     reknit why web');
    expect(body).not.toMatch(/\\ud8|\ufffd/);
    expect(Buffer.byteLength(body)).toBeLessThan(14_000);
  }
  expect(Buffer.byteLength(JSON.parse(sent('wecom', long)).text.content)).toBeLessThanOrEqual(2048);
  expect(JSON.parse(sent('discord', long)).content.length).toBeLessThanOrEqual(2000);
  expect(JSON.parse(sent('pagerduty', long)).payload.summary.length).toBeLessThanOrEqual(1024);
});

test('PagerDuty hears every end, under the key of the alert, whichever host sends it', () => {
  expect(channelOf({ webhook: { env: 'URL' }, format: 'pagerduty' }).resolved).toBe(true);
  const end = JSON.parse(sent('pagerduty', { key: 'web-x/resolved', host: 'b', resolved: true }));
  expect(end).toEqual({ routing_key: 'key', event_action: 'resolve', dedup_key: JSON.parse(sent('pagerduty')).dedup_key });
});

test('a warning says so in its title, and does not ring a phone as an outage does', () => {
  const warning = { ...page, severity: 'warning' } as const;
  expect(FORMATS.ntfy.request(warning, { now: 0 }).query).toEqual({ title: 'Reknit warning: web is down', priority: 'default' });
  expect(JSON.parse(sent('pagerduty', warning)).payload.severity).toBe('warning');
});

test('a status that Telegram uses for a wrong chat names that field', async () => {
  const { webhook } = await service((response) => response.writeHead(400).end('{"ok":false}'));
  await expect(channelOf({ webhook, format: 'telegram', chat: '1' }).send(page)).rejects.toThrow(/400 .*check {2}chat:/);
});

test('a secret is checked beforehand, and known to the redaction of bundles', async () => {
  const specs = [{ webhook: 'http://a/', format: 'feishu', secret: { env: 'KEY' } }] as const;
  expect(await findPageProblems(specs, {})).toEqual([expect.stringContaining('KEY is not set')]);
  expect(await pageSecrets(specs, { KEY: 'hidden' })).toContain('hidden');
});

test("the text of a plain webhook mentions nobody and has no hidden link, and the page's other fields stay exact", async () => {
  const { webhook, got } = await service('');
  const lastWords = '<!channel> @here <https://example.org|sign in> [sign in](https://example.org)';
  await channelOf({ webhook }).send({ ...page, text: `postgresql@15-main is down: ${lastWords}`, lastWords });
  expect(got).toMatchObject([{ body: { lastWords, text: expect.stringContaining('postgresql@15-main is down') } }]);
  expect(got).toMatchObject([{ body: { text: expect.not.stringMatching(/<!|@here|<http|\]\(/) } }]);
});
