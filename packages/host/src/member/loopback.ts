/** Returns whether `address`, given as `host:port`, is a loopback address. */
export const isLoopback = (address: string): boolean => /^(localhost|127\.\d+\.\d+\.\d+|\[::1\]):/.test(address);
