/** Recognizes the names and addresses of the loopback interface. */
import { isIP } from 'node:net';

/** Returns whether a lower-case host name or IP address refers to the loopback interface. */
export function isLoopback(host: string): boolean {
  if (isIP(host) === 0) return /(^|\.)localhost\.?$/.test(host);
  return host === '::1' || host.startsWith('127.') || host.startsWith('::ffff:127.');
}
