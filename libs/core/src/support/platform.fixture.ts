import { networkInterfaces } from 'node:os';

/** Windows has no modes and owners of files, and only privileged users may create links. */
export const IS_POSIX = process.platform !== 'win32';

/** `lo` on Linux, and `lo0` on macOS. The name on Windows has spaces, so the address stands for it. */
export const LOOPBACK_INTERFACE =
  Object.keys(networkInterfaces()).find((name) => /^lo\d*$/.test(name)) ?? '127.0.0.1';
