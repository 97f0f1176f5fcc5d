// The entry point `reknit/client`. It loads no native module, so bundlers can take it whole.
export * from '@reknit/client';
