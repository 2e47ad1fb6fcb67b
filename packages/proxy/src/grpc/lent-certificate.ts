/** Keeps the proxy from opening a cluster that only client certificates protect. The members see the proxy's certificate, whoever calls it. */
import { errorOf, type Logger } from '@kv/base';
import type { FlagSet } from '@kv/cli';
import { KvError, type RawClient } from '@kv/client/raw';
import { kvService, RangeRequest } from '@kv/proto';
import { findWireErrorKey } from '@kv/proto/errors';
import { listenAddress } from '../addresses.js';
import { ProxyError } from '../errors.js';

const ATTEMPT_MS = 5_000;
const PAUSE_MS = 1_000;

/** Whether clients on other machines would use the proxy's certificate without showing one. An empty `--trusted-ca-file` says that this is intended. */
function lendsCertificate(flags: FlagSet): boolean {
  if (flags.string('cert') === '' || flags.isSet('trusted-ca-file')) return false;
  return !/^(localhost|127(\.\d+){3}|::1)$/i.test(listenAddress(flags.string('listen-addr')).host);
}

/**
 * Rejects with a `ProxyError` if such clients could read keys without a login. Only a member knows that, so this waits until one responds.
 * The proxy could serve nothing before then anyway.
 */
export async function refuseOpenRelay(
  flags: FlagSet,
  upstream: Pick<RawClient, 'call'>,
  logger: Logger,
  pause: (ms: number) => Promise<unknown>,
): Promise<void> {
  if (!lendsCertificate(flags)) return;
  const key = new TextEncoder().encode('a');
  const request = RangeRequest.create({ key, serializable: true, countOnly: true });
  for (let isFirst = true; ; isFirst = false) {
    try {
      await upstream.call(kvService.range, request, { timeoutMs: ATTEMPT_MS });
      break;
    } catch (error) {
      const refusal = error instanceof KvError ? findWireErrorKey(error.details) : undefined;
      if (refusal === 'userEmpty' || refusal === 'permissionDenied') return;
      if (isFirst) {
        const fields = { error: errorOf(error).message };
        logger.log('warn', 'waiting for a member, to check that the cluster needs a login', fields);
      }
      await pause(PAUSE_MS);
    }
  }
  throw new ProxyError(
    'tls',
    `the cluster needs no login, so everybody who reaches ${flags.string('listen-addr')} could use it with the certificate of --cert. Demand client certificates with --cert-file, --key-file and --trusted-ca-file, or set --trusted-ca-file='' if this is intended`,
  );
}
