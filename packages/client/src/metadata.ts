// The gRPC metadata that an application adds to calls. It is checked here because HTTP/2 would refuse a bad header only when the
// connection is established, where no caller can catch the error.
import { isThenable, messageOf } from '@reknit/base';
import { Code, EtcdError } from './errors.js';

export type Metadata = Readonly<Record<string, string>>;

/** Names are in lower case and values in printable ASCII. `path` is the method, for example `/etcdserverpb.KV/Put`. */
export type MetadataHook = (call: { readonly endpoint: string; readonly path: string }) => Metadata;

const NAME = /^[0-9a-z_.-]+$/;
/** These headers belong to HTTP/2 and gRPC. */
const RESERVED =
  /^(grpc-.*|content-(type|length)|te|host|(proxy-)?connection|keep-alive|transfer-encoding|upgrade|http2-settings)$/;

export const isMetadataValue = (value: unknown): boolean => typeof value === 'string' && /^[ -~]*$/.test(value);

/** Throws an EtcdError if the hook throws or returns something that cannot be sent. */
export function metadataFrom(hook: MetadataHook, endpoint: string, path: string): Metadata {
  try {
    const metadata = hook({ endpoint, path });
    if (isThenable(metadata)) throw new Error('it must not be asynchronous');
    for (const [name, value] of Object.entries(metadata)) {
      if (!NAME.test(name) || RESERVED.test(name)) throw new Error(`the name ${name} is reserved or not in lower case`);
      if (!isMetadataValue(value)) throw new Error(`the value of ${name} is not a string in printable ASCII`);
    }
    return metadata;
  } catch (error) {
    throw new EtcdError(Code.invalidArgument, `the metadata hook failed: ${messageOf(error)}`, 'refused');
  }
}
