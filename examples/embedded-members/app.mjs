// An order service. Each of its processes is also a member of the store, so there is no server to run.
import { createServer } from 'node:http';
import { text } from 'node:stream/consumers';
import { createClient, directoryStorage, startMember } from 'reknit';

const { NAME, PEERS, ADDRESS, PORT, SECRET, JOIN } = process.env;
const member = await startMember({
  name: NAME,
  cluster: JSON.parse(PEERS),
  clientAddress: ADDRESS,
  secret: SECRET,
  storage: directoryStorage(`data-${NAME}`),
  join: JOIN === 'true',
  autoCompaction: '1h',
  quota: '2GiB',
  backup: 'backup',
});
// Without its member the process can serve nothing, so it exits and leaves the rest to its supervisor.
void member.ended.then(({ reason, error }) => {
  console.log(`${NAME} ${reason}`, error?.message ?? '');
  process.exit(error === undefined ? 0 : 1);
});
await member.ready;
const client = createClient({ endpoints: member.endpoint });

async function answer(request) {
  const { method, url } = request;
  if (url === '/metrics') return member.metrics();
  if (url === '/backup') return JSON.stringify(member.backup);
  if (!url.startsWith('/orders/')) return undefined;
  if (method !== 'PUT') return client.get(url);
  await client.put(url, await text(request));
  return 'stored';
}

const server = createServer((request, response) => {
  answer(request).then(
    (body) => response.writeHead(body === undefined ? 404 : 200).end(body),
    (error) => response.writeHead(503).end(error.message),
  );
});
server.listen(PORT, '127.0.0.1', () => console.log(`${NAME} serves`));

process.on('SIGTERM', () => member.stop());
process.on('SIGUSR2', () => member.leave().catch((error) => console.error(error.message)));
