/** Chooses the proxy for a connection from `HTTP_PROXY`, `HTTPS_PROXY` and `NO_PROXY`, by the rules of Go's `ProxyFromEnvironment`. */
const { BlockList, isIP } = process.getBuiltinModule('node:net');

export interface HostAndPort {
  /** A name or an IP address, without brackets. */
  readonly host: string;
  readonly port: number;
}

export interface HttpProxy extends HostAndPort {
  /** The scheme of the proxy's own URL, such as `http`. */
  readonly scheme: string;
  /** The value of the header `Proxy-Authorization`, if the URL has a user. */
  readonly authorization: string | undefined;
  /** The variable that names the proxy, for messages. Its value may hold a password, and is never shown. */
  readonly variable: string;
}

type Variables = Readonly<Record<string, string | undefined>>;

/** A connection to one of these stays on the machine, so a proxy would reach another host than the one that is meant. */
const LOCAL = 'localhost,127.0.0.0/8,::1,0.0.0.0,::';

/** Returns undefined for a direct connection. As in Go, gRPC counts as `https` with or without TLS, and a value that is not a URL is ignored. */
export function proxyFor(
  scheme: 'http' | 'https',
  target: HostAndPort,
  env: Variables = process.env,
): HttpProxy | undefined {
  const variable = nameOf(`${scheme}_proxy`, env);
  const value = env[variable]?.trim() ?? '';
  if (value === '') return undefined;
  const exceptions = `${LOCAL},${env[nameOf('no_proxy', env)] ?? ''}`.toLowerCase().split(',');
  const host = target.host.toLowerCase();
  if (exceptions.some((entry) => covers(entry.trim(), host, target.port))) return undefined;
  const url = URL.parse(value.includes('://') ? value : `http://${value}`);
  if (url === null) return undefined;
  const { unescape } = process.getBuiltinModule('node:querystring');
  const login = Buffer.from(unescape(`${url.username}:${url.password}`)).toString('base64');
  return {
    scheme: url.protocol.slice(0, -1),
    host: url.hostname.replace(/^\[|\]$/g, ''),
    port: Number(url.port || (url.protocol === 'https:' ? 443 : 80)),
    authorization: url.username === '' ? undefined : `Basic ${login}`,
    variable,
  };
}

/** The name in upper case wins, unless its value is empty. */
const nameOf = (lower: string, env: Variables): string =>
  (env[lower.toUpperCase()] ?? '') === '' ? lower : lower.toUpperCase();

/** Whether one entry of `NO_PROXY` covers the host. */
function covers(entry: string, host: string, port: number): boolean {
  if (entry === '*') return true;
  const [, network, bits] = /^(.+)\/(\d+)$/.exec(entry) ?? [];
  if (network !== undefined) return isInNetwork(host, network, Number(bits));
  const [, bracketed, plain, onlyPort] = /^(?:\[(.+)\]|([^:]+))(?::(\d+))?$/.exec(entry) ?? [];
  const name = bracketed ?? plain ?? entry;
  if (name === '' || (onlyPort !== undefined && Number(onlyPort) !== port)) return false;
  if (isIP(name) !== 0) return isInNetwork(host, name, isIP(name) === 4 ? 32 : 128);
  if (isIP(host) !== 0) return false;
  // `example.com` covers that name and its subdomains. `.example.com` and `*.example.com` cover only the subdomains.
  const domain = name.replace(/^\*\./, '.');
  return domain.startsWith('.') ? host.endsWith(domain) : `.${host}`.endsWith(`.${domain}`);
}

function isInNetwork(host: string, network: string, bits: number): boolean {
  const family = isIP(network);
  if (family === 0 || isIP(host) !== family || bits > (family === 4 ? 32 : 128)) return false;
  const type = family === 4 ? 'ipv4' : 'ipv6';
  const list = new BlockList();
  list.addSubnet(network, bits, type);
  return list.check(host, type);
}

export const authorityOf = ({ host, port }: HostAndPort): string =>
  `${host.includes(':') ? `[${host}]` : host}:${port}`;
