/** Reads `--http-urls`, which says where members with `--listen-client-http-urls` serve their HTTP routes. No RPC reveals that. */
import { quote } from '@kv/cli';
import { badArgs } from '../exit.js';

/** One entry of the flag. */
export interface HttpUrl {
  /** The `host:port` or the socket of the one endpoint to which the entry applies. If absent, `host` decides. */
  readonly address: string | undefined;
  /** With `://`, or empty for the endpoint's scheme. */
  readonly scheme: string;
  /** If empty, the entry applies to every endpoint, with that endpoint's host. */
  readonly host: string;
  readonly port: string;
}

/** What to add to the error of a port that has accepted a connection, but does not speak HTTP/1.1. */
export const HTTP_URLS_HINT =
  'if the member has --listen-client-http-urls, name that URL, with its scheme, in --http-urls';

const ENTRY = /^(?:(.+)=)?(https?:\/\/)?(\[[^\]]+\]|[^:/@=]*):(\d{1,5})\/?$/;

const addressOf = (endpoint: string): string =>
  endpoint.replace(/^(https?:\/\/|unixs?:(\/\/)?)/i, '').replace(/\/+$/, '');

/** Throws `ExitError`. */
export function parseHttpUrls(entries: readonly string[]): readonly HttpUrl[] {
  return entries.map((entry) => {
    const [, endpoint, scheme = '', host = '', port = '0'] = ENTRY.exec(entry) ?? [];
    if (Number(port) < 1 || Number(port) > 65_535) {
      const shown = entry.includes('@') ? 'an entry with credentials' : quote(entry);
      throw badArgs(`--http-urls: ${shown} is not :PORT, a URL with a port, or ENDPOINT=URL`);
    }
    return { address: endpoint && addressOf(endpoint), scheme, host, port };
  });
}

/** Returns where the member at `endpoint` serves HTTP, which is the endpoint itself if no entry applies. The most specific entry counts. */
export function httpUrlOf(endpoint: string, urls: readonly HttpUrl[] = []): string {
  const address = addressOf(endpoint);
  const host = /^unixs?:/i.test(endpoint) ? 'localhost' : address.replace(/:\d+$/, '');
  const general = urls.filter((each) => each.address === undefined);
  const found =
    urls.find((each) => each.address === address) ??
    general.find((each) => each.host === host) ??
    general.find((each) => each.host === '');
  if (found === undefined) return endpoint;
  const ownScheme = /^(http|unix)(s?):/i.exec(endpoint);
  const scheme = found.scheme || (ownScheme === null ? '' : `http${ownScheme[2] ?? ''}://`);
  return `${scheme}${found.host || host}:${found.port}`;
}
