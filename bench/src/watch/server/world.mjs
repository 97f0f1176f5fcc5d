// All that is outside the benchmark's server: a name server, its providers, the receivers of pages, and the visitors.
// It prints each visit and each page as a line of JSON, and takes lines of `Traffic` (see ../server.ts) on its standard input.
import { randomBytes } from 'node:crypto';
import { createSocket } from 'node:dgram';
import { createServer as createHttpServer } from 'node:http';
import { createServer } from 'node:net';
import { createInterface } from 'node:readline';
import { text } from 'node:stream/consumers';
import { setTraffic } from './visitors.mjs';

const ADDRESS = '192.0.2.2';
const tell = (event) => console.log(JSON.stringify({ at: Date.now(), ...event }));

const names = createSocket('udp4').bind(53, ADDRESS);
names.on('message', (query, { port, address }) => {
  const end = query.indexOf(0, 12) + 5;
  const isKnown = /(payments|supplier|mail|archive).example/s.test(query.toString('latin1', 12, end));
  const record = isKnown && query.readUInt16BE(end - 4) === 1 ? [0xc0, 12, 0, 1, 0, 1, 0, 0, 0, 60, 0, 4, 192, 0, 2, 2] : [];
  const header = [query[0], query[1], 0x81, isKnown ? 0x80 : 0x83, 0, 1, 0, record.length > 0 ? 1 : 0, 0, 0, 0, 0];
  names.send(Buffer.from([...header, ...query.subarray(12, end), ...record]), port, address);
});

/** After a request for /stall/PATH, the next one for /PATH gets no answer. */
const stalled = new Set();
createHttpServer({ requestTimeout: 0 }, (request, response) => {
  if (request.url.startsWith('/stall/')) stalled.add(request.url.slice('/stall'.length));
  if (stalled.delete(request.url)) return;
  request.resume().on('end', () => response.setHeader('connection', 'close').end(randomBytes(3000).toString('hex')));
}).listen(80, ADDRESS);

createHttpServer(async (request, response) => {
  const page = JSON.parse(await text(request));
  tell(page.test ? { isTestPage: true } : { monitor: 'reknit', text: page.text, isEnd: page.resolved === true });
  response.end();
}).listen(9000, ADDRESS);

function receiveMail(socket) {
  let mail;
  socket.write('220 ready\r\n');
  const lines = createInterface(socket).on('error', () => socket.destroy());
  lines.on('line', (line) => {
    if (mail === undefined) {
      if (line === 'DATA') mail = [];
      socket.write({ DATA: '354 go on\r\n', QUIT: '221 bye\r\n' }[line] ?? '250 ok\r\n');
    } else if (line === '.') {
      const [subject, description] = ['Subject', 'Description'].map(
        (field) => new RegExp(`${field}: *(.*)`).exec(mail.join('\n'))[1],
      );
      tell({ monitor: 'monit', text: `${subject}\n${description}`, isEnd: /succeeded|Exists/.test(subject) });
      mail = undefined;
      socket.write('250 ok\r\n');
    } else mail.push(line);
  });
}
createServer(receiveMail).listen(25, ADDRESS);

for await (const line of createInterface(process.stdin)) setTraffic(JSON.parse(line), tell);
