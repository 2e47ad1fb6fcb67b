/** Recognizes the names and addresses of the loopback interface. */
import { isIP } from 'node:net';
import type { EtcdUrl } from '@kv/base';

/** Returns whether a lower-case host name or IP address refers to the loopback interface. */
export function isLoopback(host: string): boolean {
  if (isIP(host) === 0) return /(^|\.)localhost\.?$/.test(host);
  return host === '::1' || host.startsWith('127.') || host.startsWith('::ffff:127.');
}

/** Returns whether only this machine can reach a listener at this URL. */
export const isLocal = ({ host, port }: EtcdUrl): boolean =>
  port === undefined || isLoopback(host.toLowerCase());
