// The messages of etcd's API by the name of their method, such as `KV/Put`. Fields that a request leaves out have their defaults.
import * as api from '@reknit/etcd-api';

type MessageOf<Method> = Method extends 'KV/Compact' ? 'Compaction' : Method extends `${string}/${infer Name}` ? Name : never;
type MadeBy<Name extends string> = typeof api extends Record<Name, (input: never) => infer Message> ? Message : object;
export type RequestOf<Method> = Partial<MadeBy<`decode${MessageOf<Method>}Request`>>;
export type ResponseOf<Method> = MadeBy<`decode${MessageOf<Method>}Response`>;

const codecs = api as unknown as Record<string, (value: unknown) => never>;
const METHODS = new Map(api.methods.map((method) => [method.path.split('.').at(-1), method]));

export const pathOf = (method: string): string => METHODS.get(method)!.path;

export function requestOf<Method extends string>(method: Method, fields: RequestOf<Method>): Uint8Array {
  const { requestType } = METHODS.get(method)!;
  return codecs[`encode${requestType}`]!(codecs[`create${requestType}`]!(fields));
}

export const responseOf = <Method extends string>(method: Method, bytes: Uint8Array): ResponseOf<Method> =>
  codecs[`decode${METHODS.get(method)!.responseType}`]!(bytes);
