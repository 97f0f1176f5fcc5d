// The part of `pg` that the driver uses. Its client is imported alone, which leaves out the pool and the native binding.
declare module 'pg/lib/client.js' {
  class Client {
    constructor(options: Readonly<Record<string, unknown>>);
    readonly processID: number;
    readonly connection: { readonly stream: { destroy(): void } };
    connect(): Promise<void>;
    query(text: string): Promise<{ rows: unknown[] } | { rows: unknown[] }[]>;
    end(): Promise<void>;
    on(event: 'error' | 'end', listener: () => void): void;
  }
  export = Client;
}
