/** Refuses an `http://` endpoint beside TLS options. etcdctl ignores the options then, and sends passwords and values in plain text. */
import type { ByteString } from '@kv/cli';
import { redactUrls } from '@kv/wire';
import { badArgs } from '../exit.js';
import type { TlsConfig } from './config.js';

const ON_THIS_MACHINE = /^http:\/\/(localhost|127(\.\d+){3}|0\.0\.0\.0|\[::1?\]|)(:\d+)?\/?$/i;

/**
 * Throws `ExitError`. An endpoint on this machine passes if `allowsLocal` is set: the TLS options of a variable or a cluster's folder
 * serve many commands, and a member often has such a URL beside the one with TLS. `prefix` precedes the names of the flags.
 */
export function refusePlaintext(
  endpoints: readonly ByteString[],
  tls: TlsConfig,
  { allowsLocal, prefix = '' }: { readonly allowsLocal: boolean; readonly prefix?: string },
): void {
  if (tls.allowsPlaintext === true) return;
  const option =
    (['cacert', 'cert', 'key'] as const).find((name) => tls[name] !== '') ??
    (tls.insecureTransport ? undefined : 'insecure-transport=false');
  const plain = endpoints.find(
    (each) => /^http:\/\//i.test(each) && !(allowsLocal && ON_THIS_MACHINE.test(each)),
  );
  if (option === undefined || plain === undefined) return;
  throw badArgs(
    `--${prefix}${option} asks for TLS, but the endpoint ${redactUrls(plain)} would get plain text\nHint: Write https:// in the endpoint, or set --${prefix}insecure-transport if this is intended.`,
  );
}
