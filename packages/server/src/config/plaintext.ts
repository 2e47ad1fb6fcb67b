/**
 * Refuses TLS settings that protect nothing, because a URL without TLS bypasses them. etcd logs a warning for some of these and serves
 * everybody, so an operator who tests only with a valid certificate never notices.
 */
import { isSecure, type EtcdUrl } from '@kv/base';
import { discoveryEndpoint } from '../discovery/discovery-endpoint.js';
import type { NameOf } from './flags/table.js';
import { addressesAndLogin } from './join.js';
import { isLocal } from './loopback.js';
import type { Problem } from './report.js';
import type { Settings } from './settings.js';

/** The flags of the listeners for clients, or of those for peers. */
interface Side {
  readonly who: string;
  readonly certAuth: NameOf<'bool'>;
  readonly ca: NameOf<'string'>;
  /** These narrow the certificates that the CA admits. */
  readonly narrowing: readonly NameOf<'list' | 'string'>[];
  readonly encrypting: readonly NameOf<'bool' | 'string'>[];
}

const CLIENTS: Side = {
  who: 'clients',
  certAuth: 'client-cert-auth',
  ca: 'trusted-ca-file',
  narrowing: ['client-cert-allowed-cn', 'client-cert-allowed-hostname', 'client-crl-file'],
  encrypting: ['cert-file', 'auto-tls'],
};

const PEERS: Side = {
  who: 'peers',
  certAuth: 'peer-client-cert-auth',
  ca: 'peer-trusted-ca-file',
  narrowing: ['peer-cert-allowed-cn', 'peer-cert-allowed-hostname', 'peer-crl-file'],
  encrypting: ['peer-cert-file', 'peer-auto-tls'],
};

const listed = (urls: readonly EtcdUrl[]): string => urls.map(({ text }) => text).join(', ');

const bypassed = (error: string): Problem => ({
  type: 'invalid',
  error,
  fields: {
    hint: 'write https:// in that URL, or set --allow-plaintext or ETCD_ALLOW_PLAINTEXT=true if this is intended',
  },
});

export function checkPlaintext(settings: Settings, problems: Problem[]): void {
  problems.push(...namesWithoutCa(settings, CLIENTS), ...namesWithoutCa(settings, PEERS));
  if (settings.isOn('allow-plaintext')) return;
  // Without the gateway, the HTTP listeners serve no keys.
  const clientUrls = [
    ...settings.urls('listen-client-urls'),
    ...(settings.isOn('enable-grpc-gateway') ? settings.urls('listen-client-http-urls') : []),
  ];
  problems.push(
    ...openListeners(settings, CLIENTS, clientUrls, [
      ...settings.urls('advertise-client-urls'),
      ...settings.urls('listen-client-http-urls'),
      ...settings.urls('listen-metrics-urls'),
    ]),
    ...openListeners(
      settings,
      PEERS,
      settings.urls('listen-peer-urls'),
      settings.urls('initial-advertise-peer-urls'),
    ),
    ...plainConnections(settings),
  );
}

/** A listener without a CA asks for no certificate, so it has none to compare with a name or a revocation list. */
function* namesWithoutCa(settings: Settings, { who, ca, narrowing }: Side): Iterable<Problem> {
  if (settings.text(ca) !== '') return;
  for (const name of narrowing.filter((each) => settings.hasValue(each))) {
    const label = name === 'client-cert-allowed-cn' ? 'allowed-cn' : `--${name}`;
    yield {
      type: 'invalid',
      error: `${label} needs --${ca}: without a CA, ${who} are not asked for a certificate, and all are admitted`,
      fields: { hint: `set --${ca}, or remove ${label} to admit all ${who}` },
    };
  }
}

/** If one of `otherUrls` has TLS, the certificate serves that URL, or a proxy in front of the member ends TLS. */
function* openListeners(
  settings: Settings,
  { who, certAuth, ca, encrypting }: Side,
  urls: readonly EtcdUrl[],
  otherUrls: readonly EtcdUrl[],
): Iterable<Problem> {
  const plain = urls.filter((url) => !isSecure(url));
  const exposed = plain.filter((url) => !isLocal(url));
  const hasTls = plain.length < urls.length;
  // A CA alone demands certificates too, but an operator who has turned the demand off by name does not rely on that.
  const demand = settings.given(certAuth) ? certAuth : ca;
  if (settings.hasValue(demand)) {
    // A local URL beside one with TLS is the usual door for probes and for the machine's administrator.
    const open = hasTls ? exposed : plain;
    if (open.length === 0) return;
    yield bypassed(
      `--${demand} asks ${who} for a certificate, but ${listed(open)} has no TLS and would serve everybody`,
    );
    return;
  }
  const flag = encrypting.find((name) => settings.hasValue(name));
  if (flag === undefined || hasTls || exposed.length === 0 || otherUrls.some(isSecure)) return;
  yield bypassed(`--${flag} is set, but ${who} are served only without TLS, at ${listed(plain)}`);
}

/** The member would send its password in plain text, and accept the data of a server that it has not verified. */
function* plainConnections(settings: Settings): Iterable<Problem> {
  const isPlain = (text: string): boolean => discoveryEndpoint(text).security === 'plain';
  for (const kind of ['join', 'follow', 'discovery'] as const) {
    const flag = ([`${kind}-cacert`, `${kind}-cert`] as const).find((name) =>
      settings.hasValue(name),
    );
    const addresses =
      kind === 'discovery'
        ? settings.list('discovery-endpoints')
        : addressesAndLogin(settings, kind).addresses;
    // An address with a password has been refused already, and must not be printed.
    const plain = addresses.filter((text) => isPlain(text) && !text.includes('@'));
    if (flag === undefined || plain.length === 0) continue;
    yield bypassed(`--${flag} is set, but the connection to ${plain.join(', ')} would have no TLS`);
  }
}
