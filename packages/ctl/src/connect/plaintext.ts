/** Refuses an `http://` endpoint beside TLS options. etcdctl ignores the options then, and sends passwords and values in plain text. */
import type { ByteString } from '@kv/cli';
import { redactUrls } from '@kv/wire';
import { badArgs } from '../exit.js';
import type { ClientConfig } from './config.js';

const ON_THIS_MACHINE = /^http:\/\/(localhost|127(\.\d+){3}|0\.0\.0\.0|\[::1?\]|)(:\d+)?\/?$/i;

/**
 * Throws `ExitError`. A member often has a loopback URL without TLS beside the one with it. Such a URL passes if the TLS options come from
 * a variable or a cluster's folder, which serve many commands, or if `--cluster` has found it in the member list.
 */
export function refusePlaintext(endpoints: readonly ByteString[], config: ClientConfig): void {
  const { tls } = config;
  const { allowsPlaintext = false, isOnCommandLine = false, flagPrefix = '' } = tls;
  const option =
    (['cacert', 'cert', 'key'] as const).find((name) => tls[name] !== '') ??
    (tls.insecureTransport ? undefined : 'insecure-transport=false');
  if (allowsPlaintext || option === undefined) return;
  const passes = (each: ByteString): boolean =>
    ON_THIS_MACHINE.test(each) && !(isOnCommandLine && config.endpoints.includes(each));
  const plain = endpoints.find((each) => /^http:\/\//i.test(each) && !passes(each));
  if (plain === undefined) return;
  throw badArgs(
    `--${flagPrefix}${option} asks for TLS, but the endpoint ${redactUrls(plain)} would get plain text\nHint: Write https:// in the endpoint, or set --${flagPrefix}insecure-transport${flagPrefix === '' ? ' or ETCDCTL_INSECURE_TRANSPORT=true' : ''} if this is intended.`,
  );
}
