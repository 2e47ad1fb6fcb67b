/** Parses `host:port` as Go does, with brackets around a host that contains colons. */
import { ProxyError } from './errors.js';

export interface HostPort {
  /** Empty: every address of this machine. */
  readonly host: string;
  readonly port: string;
}

/** Undefined where Go's `net.SplitHostPort` fails. */
export function splitHostPort(text: string): HostPort | undefined {
  const parts = /^(?:\[([^[\]]*)\]|([^:[\]]*)):([^:[\]]*)$/.exec(text);
  if (parts === null) return undefined;
  return { host: parts[1] ?? parts[2] ?? '', port: parts[3] ?? '' };
}

/** Returns the authority of a URL. Any other text is returned unchanged. */
export function withoutScheme(endpoint: string): string {
  return /^[a-z][a-z0-9+.-]*:\/\/([^/?#]+)/i.exec(endpoint)?.[1] ?? endpoint;
}

/** Parses a listen address into the form that `Listener` and `node:net` take. Throws a {@link ProxyError}. */
export function listenAddress(text: string): { readonly host: string; readonly port: number } {
  const parts = splitHostPort(text);
  if (parts === undefined) {
    const problem = text.includes(':') ? 'too many colons in address' : 'missing port in address';
    throw new ProxyError('listen', `listen tcp: address ${text}: ${problem}`);
  }
  const port = Number(parts.port);
  if (!/^[0-9]*$/.test(parts.port) || port > 65_535) {
    throw new ProxyError('listen', `listen tcp: address ${parts.port}: invalid port`);
  }
  return { host: parts.host || '0.0.0.0', port };
}
