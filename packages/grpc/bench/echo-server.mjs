// node bench/echo-server.mjs [port] (after a build) serves a unary echo, so that h2load can measure the server alone.
//   printf '\0\0\0\0\5hello' > body
//   h2load -n 200000 -c 10 -m 100 -d body -H 'content-type: application/grpc' -H 'te: trailers' http://127.0.0.1:7777/echo.Echo/Unary
import { createFramedServer } from '../dist/node/index.js';

const [port = '7777'] = process.argv.slice(2);
let calls = 0;
const echo = (request, _context, reply) => {
  calls++;
  reply.ok(request);
};
const server = createFramedServer({
  addresses: [`127.0.0.1:${port}`],
  services: new Map([['/echo.Echo/Unary', { kind: 'unary', handle: echo }]]),
  http: (_request, respond) => respond({ status: 404, headers: {}, body: '' }),
  receiveBytesMax: 4 * 1024 * 1024,
});
await server.listen();
process.on('SIGTERM', async () => {
  const { user, system } = process.cpuUsage();
  console.log(`${calls} calls, ${((user + system) / calls).toFixed(1)} µs of CPU each`);
  await server.close(0);
});
