/** What an instance of a service stores so that CoreDNS's plugin `etcd` can serve it. */

/**
 * The fields that CoreDNS reads. They share a value with those of etcd's endpoints, because each reader ignores the
 * other's. Without `ttl`, resolvers could return a dead instance for minutes.
 */
export function dnsRecordOf(
  address: string,
  ttlSeconds: number,
): { readonly host: string; readonly port: number; readonly ttl: number } {
  const [, ipv6, name, digits] = /^(?:\[([\da-f:.]+)\]|([\w.-]+)):(\d{1,5})$/i.exec(address) ?? [];
  const [host, port] = [ipv6 ?? name, Number(digits)];
  if (host === undefined || port > 65_535)
    throw new TypeError(`with \`dns\`, address must be host:port, is "${address}"`);
  return { host, port, ttl: ttlSeconds };
}

/** The ID is the first label of the instance's own name, to which SRV records point. */
export function dnsLabelOf(id: string | undefined, address: string): string {
  const label =
    id ??
    address
      .toLowerCase()
      .replace(/[^a-z\d]/g, '-')
      .replace(/^-+/, '');
  if (/^[a-z\d][a-z\d-]{0,62}$/.test(label)) return label;
  throw new TypeError(
    `with \`dns\`, id must have at most 63 lower-case letters, digits and hyphens, is "${label}"`,
  );
}

/**
 * CoreDNS turns a query into a key: a slash, its setting `path` (by default `skydns`), and the labels of the query in lower
 * case and in reverse order. No query leads to a key of another form. `prefix` is that of the namespace.
 */
export function checkDnsName(prefix: Uint8Array, service: string): void {
  const name = new TextDecoder().decode(prefix) + service;
  if (/^\/[^/]+(\/[a-z\d_*-]{1,63})+$/.test(name)) return;
  throw new TypeError(
    `with \`dns\`, the name of the service must be CoreDNS's path and then lower-case labels in reverse order, as in "/skydns/internal/payments" for payments.internal, is "${name}"`,
  );
}
