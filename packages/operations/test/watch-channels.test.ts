// The channels on the command line of `reknit watch` and `reknit init`.
import { mkdtempSync, readdirSync, readFileSync, rmSync, statSync, writeFileSync } from 'node:fs';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { parseReknitFile, readReknitFile } from '@reknit/host/components';
import { afterAll, describe, expect, it } from 'vitest';
import { readAgentConfig } from '../src/cluster/layout/agent-config.js';
import { initMachines } from '../src/machines/init.js';
import { parseMachines } from '../src/machines/settings.js';
import { pagesLines, parseChannels } from '../src/watch/channel-flags.js';
import { saveWatchSettings, settingsOfWatch, type WatchEdit, withEdit } from '../src/watch/watch-settings.js';

const scratch = mkdtempSync(join(tmpdir(), 'reknit-channels-'));
afterAll(() => rmSync(scratch, { recursive: true }));

const SLACK = 'https://hooks.slack.com/services/T0/B0/hunter2';
const channelsOf = (...page: readonly string[]) => parseChannels({ page }, { HOOK: SLACK });

it.each([
  [SLACK, { format: 'slack' }],
  ['https://discord.com/api/webhooks/1/x', { format: 'discord' }],
  ['https://ntfy.sh/ops', { format: 'ntfy' }],
  ['https://open.feishu.cn/open-apis/bot/v2/hook/x secret=s', { format: 'feishu', secret: 's' }],
  ['https://api.telegram.org/bot1:x/sendMessage?chat_id=-100', { format: 'telegram', chat: '-100' }],
  ['https://events.pagerduty.com/v2/enqueue secret=file:/key', { format: 'pagerduty', secret: { file: '/key' } }],
  ['http://127.0.0.1:9093/api/v2/alerts', { format: 'alertmanager' }],
  [
    'https://ntfy.example.com/ops format=ntfy quotes=false severities=critical',
    { format: 'ntfy', quotes: false, severities: ['critical'] },
  ],
  ['env:HOOK', { webhook: SLACK, format: 'slack' }],
  [
    'mailto:a@example.com,b@example.com smtp=smtp://mail:587',
    { email: ['a@example.com', 'b@example.com'], smtp: 'smtp://mail:587' },
  ],
  ['command:/usr/local/bin/page on-call', { command: ['/usr/local/bin/page', 'on-call'] }],
])('reads %s, and writes it as the same entry of a file', (text, spec) => {
  const specs = parseChannels({ page: [text], heartbeat: ['https://example.com/ping every=5m'] }, { HOOK: SLACK });
  expect(specs).toMatchObject([spec, { everyMs: 300_000 }]);
  expect(parseReknitFile(['watch: true', ...pagesLines(specs)].join('\n'), '/')).toMatchObject({ file: { pages: specs } });
});

it('knows the format of a URL in a file, and gives none to a lookalike', () => {
  const file = join(scratch, 'url');
  writeFileSync(file, `${SLACK}\n`);
  const lookalike = 'https://example.com/hooks.slack.com/services/x';
  expect(channelsOf(`file:${file}`, lookalike)).toEqual([{ webhook: { file }, format: 'slack' }, { webhook: lookalike }]);
});

it.each([
  ['hooks.slack.com/hunter2', '--page is not a URL'],
  [`${SLACK} hunter2`, 'not FIELD=VALUE'],
  [`${SLACK} fromat=slack`, 'fromat'],
  ['https://events.pagerduty.com/hunter2', 'add  secret=file:PATH'],
  ['env:UNSET', '--preserve-env=UNSET'],
  [`env:${SLACK}`, 'has no name after env:'],
  [`file:${SLACK}`, 'is a URL'],
  ['mailto:root', 'root@localhost'],
  ['', '--page is not a URL'],
])('refuses "%s" without quoting a secret', (text, words) => {
  expect(() => channelsOf(text)).toThrow(words);
  expect(() => channelsOf(text)).not.toThrow('hunter2');
});

describe('a stopped watch', () => {
  const dataDir = join(scratch, 'watch');
  const save = (edit: WatchEdit) => saveWatchSettings(dataDir, withEdit(settingsOfWatch(readAgentConfig(dataDir)), edit), 'me');

  it('keeps a URL only in a private file, until another channel replaces it', async () => {
    await save({ channels: channelsOf(SLACK), heartbeats: parseChannels({ heartbeat: ['https://ping.example/x'] }, {}) });
    await save({ ignore: ['cron'] });
    await save({ channels: channelsOf(SLACK) });
    const file = join(dataDir, 'channels/hooks.slack.com.key');
    expect(readAgentConfig(dataDir)).toMatchObject({
      watch: { ignore: ['cron'] },
      pages: [{ webhook: { file } }, { everyMs: 60_000 }],
    });
    expect(JSON.stringify(readAgentConfig(dataDir))).not.toContain('hunter2');
    expect([readFileSync(file, 'utf8'), statSync(file).mode & 0o777]).toEqual([`${SLACK}\n`, 0o600]);
    await save({ channels: channelsOf('https://ntfy.sh/ops') });
    expect(readdirSync(join(dataDir, 'channels'))).toEqual(['ntfy.sh.key', 'ping.example.key']);
  });

  it('names what is ignored if another name is to be watched again', () => {
    expect(() => save({ unignore: ['corn'] })).toThrow('it ignores cron');
  });
});

it('gives each machine of a fleet the channel, also one that is added later, and refuses another one', async () => {
  const dir = join(scratch, 'fleet');
  const init = (hosts: string, flags: object) => initMachines(dir, parseMachines(hosts), { insecure: true, ...flags });
  const flags = { watch: true, pages: channelsOf(SLACK) };
  expect((await init('a=10.0.0.1,b=10.0.0.2', flags)).warnings).toEqual([]);
  expect((await init('a=10.0.0.1,b=10.0.0.2', flags)).written).toEqual([]);
  await init('a=10.0.0.1,b=10.0.0.2,c=10.0.0.3', {});
  const file = join(dir, 'machines/c/channels/hooks.slack.com.key');
  expect(readReknitFile(join(dir, 'machines/c/reknit.yaml'))).toMatchObject({
    file: { watch: {}, pages: [{ webhook: { file } }] },
  });
  expect([readFileSync(file, 'utf8'), statSync(file).mode & 0o777]).toEqual([`${SLACK}\n`, 0o600]);
  await expect(init('a=10.0.0.1', { pages: channelsOf(`${SLACK}x`) })).rejects.toThrow('was made with other channels');
});
