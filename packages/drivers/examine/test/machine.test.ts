// Which disks are checked, and which listeners may be asked for a certificate.
import { LOCAL, type Mount, REMOTE } from '@reknit/linux';
import { describe, expect, test } from 'vitest';
import { sitesOfApache, sitesOfCaddy, sitesOfNginx } from '../src/machine/tls-sites.js';
import { targetsAmong } from '../src/machine/tls-targets.js';
import { hasTurnedReadOnly, usedDisks } from '../src/machine/used-disks.js';

const mount = (path: string, device: string, more: Partial<Mount> = {}): Mount => ({
  ...{ path, device, type: 'ext4', isReadOnly: more.readOnlyBy !== undefined, lane: LOCAL },
  ...more,
});

describe('disks', () => {
  const own = [
    mount('/mnt/nfs/local', '8:5'),
    mount('/snap/core', '7:0', { type: 'squashfs' }),
    mount('/tmp/other', '0:9'),
    mount('/mnt/nfs', '0:8', { type: 'nfs4', lane: REMOTE }),
    mount('/data', '8:2'),
    mount('/', '8:1'),
  ];

  test('a network mount, what lies below it, an image and an unused disk are left alone', () => {
    const user = {
      component: 'web',
      cwd: '/tmp',
      paths: ['/mnt/nfs/a', '/mnt/nfs/local/a', '/snap/core/bin'],
      mounts: undefined,
    };
    expect(usedDisks([user], own).map(({ name }) => name)).toEqual(['/']);
  });

  test("a container's volume is the disk of the machine, and its own tmpfs is named after it", () => {
    const mounts = [
      mount('/var/lib/db', '8:2'),
      mount('/cache', '0:50', { type: 'tmpfs' }),
      mount('/', '0:51', { type: 'overlay' }),
    ];
    expect(usedDisks([{ component: 'db', isContainer: true, cwd: '/', paths: [], mounts }], own)).toMatchObject([
      { name: '/data', mounts: ['/data', '/var/lib/db'], components: ['db'] },
      { name: 'db:/cache' },
    ]);
  });

  test.each([
    ['the kernel has made it so after an error', 'file system', '', false, true],
    ['fstab wants it writable', 'both', '/dev/b /data ext4 defaults,errors=remount-ro 0 2', false, true],
    ['it was seen writable', 'mount', '', true, true],
    ['it was mounted so', 'both', '', false, false],
    ['fstab wants it so', 'both', '/dev/b /data/ ext4 noatime,ro 0 2', true, false],
    ['only this view of it is', 'mount', '/dev/b /data ext4 defaults 0 2', false, false],
  ] as const)('a read-only disk where %s', (_name, readOnlyBy, fstab, wasWritable, expected) => {
    expect(hasTurnedReadOnly(mount('/data', '8:2', { readOnlyBy }), { wasWritable, fstab: () => fstab })).toBe(expected);
  });
});

describe('TLS', () => {
  const readerOf = (files: Record<string, string>) => ({
    read: async (path: string) => files[path],
    expand: async (pattern: string) => Object.keys(files).filter((path) => path.startsWith(pattern.split('*')[0]!)),
  });
  const nginx = async (text: string, listeners: readonly string[], others = {}) => {
    const sites = await sitesOfNginx('/etc/nginx/nginx.conf', readerOf({ '/etc/nginx/nginx.conf': text, ...others }));
    return targetsAmong(listeners, sites, { network: undefined, files: [] });
  };

  test('the sites of nginx are found through includes, once for each certificate', async () => {
    const targets = await nginx(
      'http { ssl_certificate all.pem; include sites/*; }',
      ['0.0.0.0:80', '0.0.0.0:8443', '[::]:8443'],
      {
        '/etc/nginx/sites/a': `server { listen 80; listen 8443 ssl; listen [::]:8443 ssl; server_name _ ~^x$ *.a.test; include tls.conf;
        location / { return 200 "; } server {"; } } # server { listen 80 ssl; }`,
        '/etc/nginx/sites/b': 'server { listen 8443; server_name b.test; } server { listen 8443; server_name c.test; }',
        '/etc/nginx/tls.conf': 'ssl_certificate "/tls/a.pem"; include tls.conf;',
      },
    );
    expect(targets).toEqual([
      { host: '127.0.0.1', port: 8443, serverName: 'www.a.test', files: ['/tls/a.pem'] },
      { host: '127.0.0.1', port: 8443, serverName: 'b.test', files: ['/etc/nginx/all.pem'] },
    ]);
  });

  test.each([
    ['passes its connections on', 'stream { server { listen 443 ssl; proxy_pass db:3306; } }'],
    ['expects the PROXY protocol', 'http { server { listen 443 ssl proxy_protocol; } }'],
    ['speaks plain HTTP', 'http { server { listen 443; } }'],
    ['is not open yet', 'http { server { listen 443; } server { listen 8443 ssl; } }'],
  ])('a listener that %s gets no handshake', async (_name, text) => expect(await nginx(text, ['0.0.0.0:443'])).toEqual([]));

  test('without settings only port 443 is asked, also where a container is published there', () => {
    const ask = (listeners: string[], network?: object) => targetsAmong(listeners, [], { network, files: [] } as never);
    expect(ask(['10.0.0.5:443', '0.0.0.0:8443'])).toMatchObject([{ host: '10.0.0.5', port: 443 }]);
    const network = { addresses: ['203.0.113.9'], published: [{ inner: 3000, host: '0.0.0.0', port: 443 }] };
    expect(ask(['0.0.0.0:3000', '0.0.0.0:443'], network)).toMatchObject([{ host: '127.0.0.1', port: 443 }]);
  });

  test('the names of Apache and Caddy are found', async () => {
    const reader = readerOf({
      '/etc/apache2/sites-enabled/a.conf': `<VirtualHost *:80>\n ServerName a.test\n</VirtualHost>
        <VirtualHost *:443>\n ServerName a.test:443\n #SSLCertificateFile /old\n SSLCertificateFile /tls/a.pem\n</VirtualHost>`,
      '/Caddyfile': '{\n  email a@b.test\n}\na.test, b.test:8443 {\n  handle {\n  }\n}\nhttp://c.test {\n}\n:8080 {\n}',
    });
    expect(await sitesOfApache(reader)).toEqual([{ port: 443, serverName: 'a.test', certificateFile: '/tls/a.pem' }]);
    expect(await sitesOfCaddy('/Caddyfile', reader)).toEqual([
      { port: 443, serverName: 'a.test' },
      { port: 8443, serverName: 'b.test' },
    ]);
  });
});
