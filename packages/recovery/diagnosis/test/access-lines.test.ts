import { expect, test } from 'vitest';
import { AccessLineReader, errorBlocksIn } from '../src/diagnose/causes/index.js';

const read = (...lines: string[]) => {
  const reader = new AccessLineReader();
  return lines.map((line) => reader.read(line));
};
const TIME = '[10/Jan/2027:05:00:00 +0000]';

test.each([
  ['combined', `10.0.0.1 - - ${TIME} "GET /a?b=200 HTTP/1.1" 503 404 "https://x/?status=200" "curl 200 x"`],
  ['common with a site', `shop:443 ::1 - ann ${TIME} "GET /a?b=200 HTTP/2.0" 503 -`],
  ['uvicorn', 'INFO:     127.0.0.1:404 - "GET /a?b=200 HTTP/1.1" 503 Service Unavailable'],
  ['Django', '[10/Jan/2027 05:00:00] "GET /a?b=200 HTTP/1.1" 503 145'],
  ["morgan's dev", 'GET /a?b=200 503 120.5 ms - 300'],
  ["morgan's short", '::ffff:10.0.0.1 - GET /a?b=200 HTTP/1.1 503 300 - 1.2 ms'],
  ['HAProxy', `10.0.0.1:200 ${TIME} web app/<NOSRV> 100/-1/-1/-1/200 503 217 - - SC-- 1/1/0/0/0 0/0 "GET /a?b=200 HTTP/1.1"`],
  [
    'HAProxy with HTTP/2',
    `10.0.0.1:5 ${TIME} web~ app/a 0/0/0/1/1 503 217 - - ---- 1/1/0/0/0 0/0 "GET https://shop/a?b=200 HTTP/2.0"`,
  ],
  ['Gin', '[GIN] 2027/01/10 - 05:00:00 | 503 |     200.1µs |       127.0.0.1 | GET      "/a?b=200"'],
  [
    'uWSGI',
    '[pid: 7] 10.0.0.1 () {30 vars in 300 bytes} GET /a?b=200 => generated 200 bytes in 100 msecs (HTTP/1.1 503) 2 headers',
  ],
  ['logfmt', 'level=info method=GET path="/a?b=200" upstream_status=200 status=503 bytes=200'],
  ['Caddy', '{"level":"error","request":{"remote_ip":"10.0.0.1","method":"GET","uri":"/a?b=200"},"size":200,"status":503}'],
  [
    'Traefik',
    '{"DownstreamContentSize":200,"DownstreamStatus":503,"OriginStatus":200,"RequestMethod":"GET","RequestPath":"/a?b=200"}',
  ],
  ['pino', '{"level":30,"req":{"id":200,"method":"GET","url":"/a?b=200"},"res":{"statusCode":503},"responseTime":200}'],
  ["nginx's JSON", '{"remote_addr": "10.0.0.1", "request": "GET /a?b=200 HTTP/1.1", "bytes": 200, "status": "503"}'],
])('reads the request and the status from a line of %s', (_, line) => {
  expect(read(line)).toMatchObject([{ method: 'GET', target: '/a?b=200', status: 503 }]);
});

test('joins a request with its status on a later line', () => {
  const incoming = (id: number, url: string) => JSON.stringify({ reqId: `req-${id}`, req: { method: 'GET', url } });
  const completed = (id: number, statusCode: number) => JSON.stringify({ reqId: `req-${id}`, res: { statusCode } });
  expect(read(incoming(1, '/a'), incoming(2, '/b'), completed(2, 200), completed(1, 500))).toMatchObject([
    'part',
    'part',
    { target: '/b', status: 200 },
    { target: '/a', status: 500 },
  ]);
  const rails = read('Started POST "/a" for 10.0.0.1 at 2027-01-10 05:00:00 +0000', 'Completed 500 Internal Server Error in 3ms');
  expect(rails).toMatchObject(['part', { method: 'POST', target: '/a', status: 500 }]);
});

test.each([
  '2027/01/10 05:00:00 [error] 512#512: *200 connect() failed (111: Connection refused), client: ::1, request: "GET / HTTP/1.1"',
  'INFO HTTP Request: GET https://api.example/v1/rates "HTTP/1.1 500 Internal Server Error"',
  'job 500 done in 200 ms, status=200',
  `10.0.0.1 - - ${TIME} "\\x16\\x03\\x01" 400 157 "-" "-"`,
])('finds no request in %s', (line) => {
  expect(read(line)).toEqual([undefined]);
});

test('tells clients apart by their address and their user agent', () => {
  expect(
    read(
      `2001:db8::1 - - ${TIME} "GET / HTTP/1.1" 200 5 "-" "curl/8"`,
      `10.0.0.1 - - ${TIME} "GET / HTTP/1.1" 200 5 "-" "-"`,
      '{"request":{"remote_ip":"10.0.0.2","method":"GET","uri":"/","headers":{"User-Agent":["Wget"]}},"status":200}',
    ),
  ).toMatchObject([
    { address: '2001:db8::1', agent: 'curl/8' },
    { address: '10.0.0.1', agent: '' },
    { address: '10.0.0.2', agent: 'Wget' },
  ]);
});

test.each([
  ['Internal Server Error: /reset/hunter2/', 'Internal Server Error: a request'],
  ['ERROR in app: Exception on /reset/hunter2 [GET]', 'ERROR in app: Exception on a request [GET]'],
  ['Error: no answer from http://api/rates?code=hunter2 in time', 'Error: no answer from http://api/rates in time'],
])('the error %s is quoted without what the client has sent', (line, headline) => {
  expect(errorBlocksIn([line])).toMatchObject([{ headline }]);
});
