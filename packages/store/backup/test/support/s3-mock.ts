// An S3 server in memory that keeps Amazon's documented rules for a bucket with Object Lock, and fails on request.
import { createHash } from 'node:crypto';
import { createServer, type IncomingMessage, type ServerResponse } from 'node:http';
import { listenOnLoopback } from '../../../../../tests/support/listen.js';
import { collect } from '../../src/storage/storage.js';

export type Operation = 'list' | 'get' | 'head' | 'put' | 'delete' | 'start' | 'part' | 'complete' | 'abort';

export interface Exchange {
  readonly operation: Operation;
  readonly request: IncomingMessage;
  readonly response: ServerResponse;
  /** The body of the request, which a fault may change. */
  readonly body: Buffer;
  /** Performs the request, and returns the answer without sending it. */
  readonly perform: () => Answer;
}

interface Answer {
  readonly status: number;
  readonly headers?: Readonly<Record<string, string>>;
  readonly body?: Buffer | string;
}

/** It takes the place of the normal handling. Without an answer it has dealt with the response itself. */
export type Fault = (exchange: Exchange) => Answer | undefined;

export const refusal = (status: number, code: string, message = ''): Answer => ({
  status,
  body: `<?xml version="1.0" encoding="UTF-8"?>\n <Error><Code>${code}</Code><Message>${message}</Message></Error>`,
});

const md5 = (bytes: Buffer): string => createHash('md5').update(bytes).digest('base64');
const KEYS_PER_PAGE = 2;

export class S3Mock {
  readonly objects: Map<string, { readonly bytes: Buffer; readonly mark?: string }> = new Map();
  readonly uploads: Map<string, { readonly parts: Buffer[]; readonly mark: string }> = new Map();
  readonly seen: Exchange[] = [];
  endpoint = '';
  fault: Fault = ({ perform }) => perform();

  static async start(): Promise<S3Mock> {
    const mock = new S3Mock();
    const server = createServer((request, response) => void mock.#serve(request, response).catch(() => response.destroy()));
    const port = await listenOnLoopback(server);
    mock.endpoint = `http://127.0.0.1:${port}`;
    return mock;
  }

  get operations(): readonly Operation[] {
    return this.seen.map(({ operation }) => operation);
  }

  /** Applies the fault to the next request of each of these operations. */
  failOnce(operations: readonly Operation[], fault: Fault): void {
    const left = new Set(operations);
    this.fault = (exchange) => (left.delete(exchange.operation) ? fault(exchange) : exchange.perform());
  }

  async #serve(request: IncomingMessage, response: ServerResponse): Promise<void> {
    const url = new URL(request.url!, this.endpoint);
    const body = await collect(request);
    const operation = operationOf(request.method!, url.searchParams);
    const exchange: Exchange = { operation, request, response, body, perform: () => this.#perform(exchange, url) };
    this.seen.push(exchange);
    const answer = this.fault(exchange);
    if (answer !== undefined) response.writeHead(answer.status, answer.headers).end(answer.body);
  }

  #perform({ operation, request: { headers }, body }: Exchange, { pathname, searchParams }: URL): Answer {
    const key = decodeURIComponent(pathname.replace('/bucket/', ''));
    const signed = /SignedHeaders=([^,]*)/.exec(headers.authorization ?? '')?.[1]?.split(';') ?? [];
    if (Object.keys(headers).some((name) => name.startsWith('x-amz-') && !signed.includes(name)))
      return refusal(403, 'AccessDenied', 'There were headers present in the request which were not signed');
    if (operation === 'put' || operation === 'part') {
      if (headers['content-md5'] === undefined) return refusal(400, 'InvalidRequest', 'Object Lock requires Content-MD5');
      if (headers['content-md5'] !== md5(body)) return refusal(400, 'BadDigest');
    }
    if (searchParams.has('uploadId')) return this.#continueUpload(operation, key, searchParams, body);
    if (operation === 'list') return this.#list(Number(searchParams.get('continuation-token')));
    if (operation === 'get' || operation === 'head') return this.#get(key, headers.range);
    if (operation === 'put') this.objects.set(key, { bytes: body });
    if (operation === 'delete') this.objects.delete(key);
    if (operation !== 'start') return { status: 200 };
    const id = `upload-${this.seen.length}`;
    this.uploads.set(id, { parts: [], mark: String(headers['x-amz-meta-reknit-upload']) });
    return { status: 200, body: `<InitiateMultipartUploadResult><UploadId>${id}</UploadId></InitiateMultipartUploadResult>` };
  }

  #continueUpload(operation: Operation, key: string, query: URLSearchParams, body: Buffer): Answer {
    const upload = this.uploads.get(query.get('uploadId')!);
    if (upload === undefined) return refusal(404, 'NoSuchUpload');
    if (operation === 'part') {
      upload.parts[Number(query.get('partNumber')) - 1] = body;
      return { status: 200, headers: { etag: `"${md5(body)}"` } };
    }
    this.uploads.delete(query.get('uploadId')!);
    if (operation === 'abort') return { status: 204 };
    this.objects.set(key, { bytes: Buffer.concat(upload.parts), mark: upload.mark });
    return { status: 200, body: ' \n<CompleteMultipartUploadResult><ETag>&quot;e&quot;</ETag></CompleteMultipartUploadResult>' };
  }

  #get(key: string, range: string | undefined): Answer {
    const { bytes, mark = '' } = this.objects.get(key) ?? {};
    if (bytes === undefined) return refusal(404, 'NoSuchKey');
    const from = Number(/\d+/.exec(range ?? '0'));
    const headers = { etag: `"${md5(bytes)}"`, 'x-amz-meta-reknit-upload': mark, 'content-length': `${bytes.length - from}` };
    if (range === undefined) return { status: 200, headers, body: bytes };
    const part = { 'content-range': `bytes ${from}-${bytes.length - 1}/${bytes.length}` };
    return { status: 206, headers: { ...headers, ...part }, body: bytes.subarray(from) };
  }

  #list(from: number): Answer {
    const to = from + KEYS_PER_PAGE;
    const entries = [...this.objects]
      .slice(from, to)
      .map(([key, { bytes }]) => `<Contents><Key>${key.replace('&', '&#x26;')}</Key><Size>${bytes.length}</Size></Contents>`);
    const more = `<IsTruncated>${to < this.objects.size}</IsTruncated><NextContinuationToken>${to}</NextContinuationToken>`;
    return { status: 200, body: `<ListBucketResult xmlns="x">${more}${entries.join('')}</ListBucketResult>` };
  }
}

function operationOf(method: string, query: URLSearchParams): Operation {
  if (query.has('list-type')) return 'list';
  if (query.has('uploads')) return 'start';
  if (!query.has('uploadId')) return method.toLowerCase() as Operation;
  if (method === 'PUT') return 'part';
  return method === 'POST' ? 'complete' : 'abort';
}
