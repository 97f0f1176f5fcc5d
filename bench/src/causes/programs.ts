// Small web servers in each language. `top` runs at the start. `work` runs for /health and /work, and a failure of it is logged
// in the language's usual way and answered with 500. `on` is true in a process that has been asked for /on.
import type { Program } from './fault.js';

interface Code {
  readonly top?: string;
  readonly work?: string;
  /** Options of the runtime. */
  readonly flags?: string;
  readonly fields?: Program['fields'];
}

/** @param name keeps the files of two programs of one fault apart */
export const node = ({ top = '', work = '', flags = '', fields = {} }: Code, name = 'app'): Program => ({
  command: `node ${flags} ${name}.cjs`,
  fields,
  files: {
    [`${name}.cjs`]: `const fs = require('node:fs');
let on = false;
${top}
const server = require('node:http').createServer(async (request, response) => {
  const path = request.url;
  on ||= path === '/on';
  try {
    if (path === '/health' || path === '/work') { ${work} }
  } catch (error) {
    console.error(error);
    response.statusCode = 500;
  }
  console.log(\`"GET \${decodeURI(path)} HTTP/1.1" \${response.statusCode} "\${request.headers['user-agent']}"\`);
  response.end();
}).listen(process.env.PORT, '127.0.0.1');`,
  },
});

export const python = ({ top = '', work = 'pass', flags = '', fields = {} }: Code, name = 'app'): Program => ({
  command: `/usr/bin/python3 -u ${flags} ${name}.py`,
  fields,
  files: {
    [`${name}.py`]: `import os, sys, threading, time, traceback
from http.server import BaseHTTPRequestHandler, ThreadingHTTPServer
on = False
${top}
def work(path):
    ${work.replaceAll('\n', '\n    ')}
class App(BaseHTTPRequestHandler):
    def do_GET(self):
        global on
        on = on or self.path == '/on'
        try:
            if self.path in ('/health', '/work'): work(self.path)
            self.send_response(200)
        except Exception:
            sys.stderr.write(traceback.format_exc())
            self.send_response(500)
        self.end_headers()
ThreadingHTTPServer(('127.0.0.1', int(os.environ['PORT'])), App).serve_forever()`,
  },
});

/** `top` holds statements of `main`. */
export const java = ({ top = '', work = '', flags = '', fields = {} }: Code): Program => ({
  command: `java -XX:TieredStopAtLevel=1 -XX:+UseSerialGC -XX:-UsePerfData ${flags} App`,
  build: 'javac -J-XX:TieredStopAtLevel=1 App.java',
  fields,
  files: {
    'App.java': `import java.io.*; import java.net.*; import java.nio.file.*; import java.util.*; import java.util.concurrent.*;
public class App {
  static volatile boolean on;
  public static void main(String[] args) throws Exception {
    ${top}
    var server = com.sun.net.httpserver.HttpServer.create(new InetSocketAddress("127.0.0.1", Integer.parseInt(System.getenv("PORT"))), 64);
    server.setExecutor(Executors.newCachedThreadPool());
    server.createContext("/", exchange -> {
      String path = exchange.getRequestURI().getPath();
      if (path.equals("/on")) on = true;
      int status = 200;
      try {
        if (path.equals("/health") || path.equals("/work")) { ${work} }
      } catch (Throwable error) {
        new RuntimeException("the request has failed", error).printStackTrace();
        status = 500;
      }
      exchange.sendResponseHeaders(status, -1);
      exchange.close();
    });
    server.start();
  }
}`,
  },
});

/** `top` holds statements of `main`, and `work` may return an error. log, net/http and os are always imported. */
export const go = ({
  top = '',
  work = '',
  imports = [],
  fields = {},
}: Code & { readonly imports?: readonly string[] }): Program => ({
  command: './app',
  build: 'CGO_ENABLED=0 go build -ldflags=-s -o app app.go',
  fields,
  files: {
    'app.go': `package main
import (${['log', 'net/http', 'os', ...imports].map((name) => `"${name}"`).join('; ')})
var on bool
func main() {
  ${top}
  work := func(path string) error {
    ${work}
    return nil
  }
  log.Fatal(http.ListenAndServe("127.0.0.1:"+os.Getenv("PORT"), http.HandlerFunc(func(w http.ResponseWriter, r *http.Request) {
    if r.URL.Path == "/on" { on = true }
    if r.URL.Path != "/health" && r.URL.Path != "/work" { return }
    if err := work(r.URL.Path); err != nil { log.Print(err); w.WriteHeader(500) }
  })))
}`,
  },
});

/** As on Debian, it logs its errors to a file. @param server the directives of its one server */
export const nginx = (server: string): Program => ({
  command: 'nginx -p %DIR% -c nginx.conf -e stderr',
  files: {
    'nginx.conf': `daemon off; pid nginx.pid; error_log error.log;
events { worker_connections 64; }
http { access_log access.log; server { listen 127.0.0.1:%PORT%; ${server} } }
`,
  },
});

/** Its probe writes a key. @param settings lines of redis.conf */
export const redis = (settings: string): Program => ({
  command: 'redis-server redis.conf',
  files: { 'redis.conf': `bind 127.0.0.1\nport %PORT%\n${settings}\n` },
  fields: { detect: [{ command: 'redis-cli -e -p %PORT% set probe 1', every: '1s' }] },
});

/** An HTTPS server that presents whatever server.pem and server.key hold at the moment. */
export const tlsServer: Program = {
  command: 'node tls.cjs',
  files: {
    'tls.cjs': `const read = require('node:fs').readFileSync;
const pair = () => ({ cert: read('server.pem'), key: read('server.key') });
const server = require('node:https').createServer(pair(), (_, response) => response.setHeader('connection', 'close').end());
server.prependListener('connection', () => { try { server.setSecureContext(pair()); } catch {} }).listen(process.env.PORT, '127.0.0.1');`,
  },
};
