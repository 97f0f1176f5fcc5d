// `fleet.store`: an existing etcd, as a list of its endpoints, or as a map that also says how to log in.
import * as v from 'valibot';
import { isLoopback } from '../rules.js';
import { absolute } from './paths.js';
import { text, textOf } from './scalars.js';
import { convert, either, field, map, type Output, oneOrMany, refine, type Schema } from './schema.js';
import * as stored from './stored-form.js';
import { isAddress } from './units.js';

const WITH_PORT = v.pipe(v.string(), v.regex(/:\d+$/));
/** The slash keeps the keys of `shop` apart from those of `shop2`. */
const PREFIX = v.pipe(v.string(), v.regex(/^[!-~]*\/$/));
const SCHEME = /^(https?|etcd):\/\//;

const endpoint = convert({ ...text('host:port'), shape: WITH_PORT }, (source, given) =>
  isAddress(source.replace(SCHEME, '')) ? source : given.wrong('host:port'),
);
const endpointList = oneOrMany(endpoint, { min: 1 });

const endpoints: Schema<readonly string[]> = {
  ...endpointList,
  stored: stored.nonEmptyList(stored.endpoint, 'name at least one, as http://host:port'),
  expected: 'the addresses of an etcd that every host reaches, such as [10.0.0.1:2379, 10.0.0.2:2379]',
  read(given, scope) {
    if (given.isList && given.items.length === 0) given.wrong(endpoints.expected);
    for (const item of given.items) if (!item.isPresent) item.wrong(endpoint.expected);
    return endpointList.read(given, scope);
  },
};

const pemFile = absolute(text('the path of a PEM file'));

const tls = map(
  'a map with ca, and perhaps cert and key',
  {
    ca: field(pemFile, "The authority that has signed etcd's certificates. The default is those that Node.js trusts."),
    cert: field(pemFile, 'A client certificate, if etcd asks for one.'),
    key: field(pemFile, 'Its private key.'),
  },
  (_, given) => {
    if (given.has('cert') !== given.has('key')) given.fail('has only one of cert and key: expected both or neither');
  },
);

const settings = map(
  'a map with endpoints, and perhaps prefix, tls, user and passwordFile',
  {
    endpoints: field(endpoints, "The `host:port` of etcd's members. `reknit apply` can change them.", { required: true }),
    prefix: field(
      textOf('printable ASCII that ends with a slash, such as /teams/shop/', PREFIX),
      "The beginning of every key. The default is the fleet's name and a slash.",
    ),
    tls: field(tls, 'The certificates for this etcd. The default for `https://` is the `tls` at the top of the file.', {
      ifEmpty: 'refuse',
    }),
    user: field(text('the name of a user of etcd'), 'A user of etcd who may read and write the prefix.'),
    passwordFile: field(absolute(text('a file with the password')), "A file with that user's password."),
  },
  (values, given) => {
    if (given.has('user') !== given.has('passwordFile'))
      given.fail('has only one of user and passwordFile: expected both or neither');
    const urls = urlsOf(values.endpoints ?? [], given.has('tls'));
    const plain = urls.filter((url) => url.startsWith('http:'));
    if (given.has('tls') && plain.length > 0) given.fail(`has tls, but ${plain[0]} does not use it: write https://`);
    else if (given.has('user') && plain.some((url) => !isLoopback(url.replace(SCHEME, ''))))
      given.warn('sends its password without encryption: add  tls:');
  },
);

/** Its endpoints are URLs, and its paths are absolute. */
export type StoreSettings = Output<typeof settings>;

function urlsOf(sources: readonly string[], hasTls: boolean): readonly string[] {
  return sources.map((source) =>
    /^https?:\/\//.test(source) ? source : `${hasTls ? 'https' : 'http'}://${source.replace(SCHEME, '')}`,
  );
}

const shortForm = convert(endpoints, (sources): StoreSettings => ({ endpoints: urlsOf(sources, false) }));

export const store: Schema<StoreSettings> = either({
  other: shortForm,
  map: refine(settings, (values) => ({ ...values, endpoints: urlsOf(values.endpoints ?? [], values.tls !== undefined) })),
});
