// Which agents a command of this version talks to. Each agent here knows a list of commands, and refuses the others.
import { say } from '@reknit/base/codes';
import { expect, test } from 'vitest';
import { AgentClient, connectionOf } from '../../src/agent/agent-connection.js';
import { PROTOCOL } from '../../src/agent/control-protocol.js';

function agentWith(known: readonly string[], { protocol, refusal = say('command.unknown') } = {}) {
  const received: string[] = [];
  const client = new AgentClient({
    send({ id, command: { kind } }) {
      received.push(kind);
      client.onMessage(known.includes(kind) ? { id, result: {} } : { id, error: refusal.text, code: refusal.code });
    },
    close: () => undefined,
  });
  client.protocol = protocol;
  return { agent: connectionOf(client, 'pid 7'), received };
}

test('an agent that names its protocol gets only the commands themselves', async () => {
  const { agent, received } = agentWith(['status'], { protocol: PROTOCOL });
  await agent.status();
  expect(received).toEqual(['status']);
});

test('an agent of 0.7.0 is recognised once for each connection', async () => {
  const { agent, received } = agentWith(['goal', 'status']);
  await agent.status();
  await agent.status();
  expect(received).toEqual(['goal', 'status', 'status']);
});

test.each([
  ['with a code', say('command.unknown')],
  ['without a code', { text: say('command.unknown').text }],
])('an older agent that refuses %s gets no command but those of its stop', async (_, refusal) => {
  const { agent, received } = agentWith(['apply', 'stop-all'], { refusal });
  await expect(agent.call('apply', {})).rejects.toMatchObject({
    code: 'too-old',
    message: expect.stringMatching(/pid 7.*older than 0\.7\.0.*reknit down/),
  });
  await agent.callToStop('stop-all', { by: 'me' });
  expect(received).toEqual(['goal', 'stop-all']);
});

test('an agent that is still starting is not taken for an older one', async () => {
  const { agent } = agentWith([], { refusal: say('command.still-starting') });
  await expect(agent.status()).rejects.toMatchObject({ code: 'refused', detail: { code: 'command.still-starting' } });
});
