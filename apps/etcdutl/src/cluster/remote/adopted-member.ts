/** Turns what a machine reports of its member into that member's part of a cluster's folder. It does no I/O. */
import { basename } from 'node:path/posix';
import { joinHostPort, parseBool } from '@kv/base';
import { readRevocationLists } from '@kv/rpc/tls';
import { failure } from '../../utility.js';
import { describeCertificate, splitBundle } from '../certificates/index.js';
import { REVOCATION_VARIABLES, REVOKED_PATH } from '../folder/member-settings.js';
import { urlsIn } from '../machine/addresses.js';
import type { Described } from '../machine/server/describe.js';
import { checkName, hostOf, isLoopback, urlsOf } from '../model/addresses.js';
import type { ListedMember } from '../model/description.js';
import { INSTALLED_DIR } from '../model/member-folder.js';

export interface Found extends Described {
  readonly destination: string;
}

export interface AdoptedMember {
  /** Its `ownSettings` are all that it keeps, including those that the others have too. */
  readonly member: ListedMember;
  /** The files for its folder, by their names. */
  readonly files: ReadonlyMap<string, Buffer>;
  readonly clientCa: string | undefined;
  readonly peerCa: string;
  /** Its certificate for clients, with the issuers that it presents. */
  readonly serverChain: string;
  readonly peerNames: readonly string[];
  /** The serial numbers in our own revocation list. Undefined if the operator has another. */
  readonly revoked: readonly string[] | undefined;
}

/** The folder writes these itself, or they concern only a founding or a joining that is over. */
const REPLACED = new RegExp(
  '^KV_(DATA_LABEL|MOVED_PEERS)$|^ETCD_(NAME|INITIAL_(CLUSTER|RESTORE|ADVERTISE)\\w*|INITIAL_ROOT_PASSWORD_FILE|JOIN\\w*|DISCOVERY\\w*|INSTANCE_ID|FORCE_NEW_CLUSTER|' +
    'ASSUME_ETCD_STOPPED|ACCEPT_DATA_DIFFERENCE|CONFIG_FILE|BACKUP_DIR|(PEER_)?(CLIENT_)?(CERT|KEY)_FILE|(PEER_)?TRUSTED_CA_FILE|PEER_CERT_ALLOWED_CN)$',
);
const OWN_NAMES =
  /^(etcd\.env|member\.json|(member|peer|client|peer-client|ca|peer-ca)\.(crt|key)|revoked\.crl|restore.*)$/;

/** Returns why `kvutl cluster` cannot manage a member with these settings. */
function obstacleOf({ settings }: Found): string | undefined {
  const isOn = (name: string): boolean => parseBool(settings[name] ?? '') === true;
  const isSecure = (name: string): boolean =>
    settings[name]?.split(',').every((url) => url.startsWith('https://')) === true;
  if (settings['ETCD_FOLLOW'])
    return 'is a follower, and not a member of a cluster. Promote it first';
  if (!isSecure('ETCD_INITIAL_ADVERTISE_PEER_URLS') || !isSecure('ETCD_LISTEN_PEER_URLS'))
    return 'has peer URLs without TLS. The finding "plaintext" of `kvctl doctor` has the steps to turn it on';
  if (urlsIn(settings['ETCD_INITIAL_ADVERTISE_PEER_URLS']).length > 1)
    return 'has several peer URLs, but a folder describes one';
  if (!urlsIn(settings['ETCD_ADVERTISE_CLIENT_URLS']).some(({ protocol }) => protocol === 'https:'))
    return 'advertises no client URL with TLS. The finding "plaintext" of `kvctl doctor` has the steps to turn it on';
  if (!settings['ETCD_CERT_FILE'] || !settings['ETCD_PEER_CERT_FILE'])
    return 'generates its own certificates, so no CA stands between the members. Give it certificates from a CA first';
  if (
    !settings['ETCD_PEER_TRUSTED_CA_FILE'] ||
    (isOn('ETCD_CLIENT_CERT_AUTH') && !settings['ETCD_TRUSTED_CA_FILE'])
  )
    return "trusts the machine's CAs, to which the folder cannot add its own. Set --peer-trusted-ca-file, and with --client-cert-auth also --trusted-ca-file";
  const limit = ['ETCD_PEER_CERT_ALLOWED_HOSTNAME', 'ETCD_CLIENT_CERT_ALLOWED_HOSTNAME'].find(
    (name) => settings[name],
  );
  return (
    limit && `sets ${limit}, which would refuse the folder's certificates. Take that out first`
  );
}

/** Commands on the machine ask the member whether it is ready. They have no client certificate that its old CA would accept. */
function metricsUrlsOf(listed: string | undefined, peerUrl: URL, taken: readonly URL[]): string {
  const urls = listed?.split(',') ?? [];
  const plain = urls.filter((url) => url.startsWith('http://'));
  let port = Number(peerUrl.port) + 1;
  while (taken.some((url) => Number(url.port) === port)) port++;
  const first = plain.length > 0 ? plain : [`http://${joinHostPort('127.0.0.1', port)}`];
  return [...first, ...urls.filter((url) => !plain.includes(url))].join(',');
}

export function adoptedMember(found: Found, newDataId: string): AdoptedMember {
  const { settings, record, destination, etcdId } = found;
  const name = settings['ETCD_NAME'] ?? 'default';
  checkName(name, 'member');
  const obstacle = obstacleOf(found);
  if (obstacle !== undefined) throw failure(`${name} on ${destination} ${obstacle}`);
  const contentAt = (path: string): Buffer => {
    const content = found.files[path];
    if (content === undefined)
      throw failure(`${name} on ${destination} needs the file ${path}, which is missing there`);
    return Buffer.from(content, 'base64');
  };
  const textOf = (variable: string): string | undefined =>
    settings[variable] ? contentAt(settings[variable]).toString() : undefined;

  const files = new Map<string, Buffer>();
  const formerTls: Record<string, string> = {};
  const pairs = {
    member: 'ETCD_',
    client: 'ETCD_CLIENT_',
    peer: 'ETCD_PEER_',
    'peer-client': 'ETCD_PEER_CLIENT_',
  };
  for (const [stem, prefix] of Object.entries(pairs)) {
    const cert = textOf(`${prefix}CERT_FILE`);
    if (cert === undefined || (stem === 'peer' && cert === textOf('ETCD_CERT_FILE'))) continue;
    for (const [kind, ending] of [
      ['CERT', 'crt'],
      ['KEY', 'key'],
    ] as const) {
      files.set(`${stem}.${ending}`, Buffer.from(textOf(`${prefix}${kind}_FILE`) ?? ''));
      if (stem !== 'member')
        formerTls[`${prefix}${kind}_FILE`] = `${INSTALLED_DIR}/${stem}.${ending}`;
    }
  }

  const lists = REVOCATION_VARIABLES.flatMap((variable) => settings[variable] || []);
  const isOurList = lists.every((path) => path === REVOKED_PATH);
  /** A file that a setting names moves into the member's folder, so that the new user of the member can read it. */
  const moved = (value: string): string =>
    value.replaceAll(/(?<=^|=)\/[^,]+/g, (path) => {
      if (!(path in found.files)) return path;
      // Only this ending keeps the bytes of a revocation list in DER.
      const ending = lists.includes(path) && !path.endsWith('.crl') ? '.crl' : '';
      const file = basename(path).replaceAll(/[^\w.-]/g, '_') + ending;
      const isTaken = OWN_NAMES.test(file) || files.get(file)?.equals(contentAt(path)) === false;
      const free = isTaken ? `former-${files.size}-${file}` : file;
      files.set(free, contentAt(path));
      return `${INSTALLED_DIR}/${free}`;
    });
  const kept = Object.entries(settings)
    .filter(
      ([variable]) =>
        !REPLACED.test(variable) && !(isOurList && REVOCATION_VARIABLES.includes(variable)),
    )
    .map(([variable, value]) => [variable, moved(value)] as const);

  const peerText = settings['ETCD_INITIAL_ADVERTISE_PEER_URLS'] ?? '';
  const peerUrl = new URL(peerText);
  const clientUrls = (settings['ETCD_ADVERTISE_CLIENT_URLS'] ?? '')
    .split(',')
    .filter((url) => url.startsWith('https://'));
  const clientText =
    clientUrls.find((url) => !isLoopback(hostOf(new URL(url)))) ?? clientUrls[0] ?? '';
  const [host, port] = [hostOf(new URL(clientText)), Number(new URL(clientText).port || 443)];
  const listening = Object.entries(settings).flatMap(([key, value]) =>
    key.startsWith('ETCD_LISTEN_') ? urlsIn(value) : [],
  );
  const metricsUrls = metricsUrlsOf(settings['ETCD_LISTEN_METRICS_URLS'], peerUrl, listening);
  const certificates = [
    'ETCD_CERT_FILE',
    'ETCD_PEER_CERT_FILE',
    'ETCD_PEER_CLIENT_CERT_FILE',
  ].flatMap((variable) =>
    splitBundle(textOf(variable))
      .slice(0, 1)
      .map((cert) => ({ variable, ...describeCertificate(cert) })),
  );
  const ofPeers = certificates.filter(({ variable }) => variable !== 'ETCD_CERT_FILE');
  if (ofPeers.some(({ commonName }) => commonName === '' || commonName.includes(',')))
    throw failure(
      `the peer certificate of ${name} has no usable common name, by which the members could tell it from a user's. Replace it first`,
    );
  const aliases = new Set([hostOf(peerUrl), ...certificates.flatMap(({ hosts }) => hosts)]);
  return {
    member: {
      name,
      host,
      port,
      aliases: [...aliases].filter((each) => ![host, '127.0.0.1', 'localhost'].includes(each)),
      urls: { ...urlsOf({ host, port }), clientUrl: clientText, peerUrl: peerText },
      dataId: record?.dataId ?? newDataId,
      ownSettings: {
        ETCD_LISTEN_CLIENT_URLS: 'http://localhost:2379',
        ...Object.fromEntries(kept),
        ETCD_LISTEN_METRICS_URLS: metricsUrls,
      },
      formerTls,
      takesOver: record ? record.takesOver : etcdId,
      sshHost: destination === host ? undefined : destination,
    },
    files,
    clientCa: textOf('ETCD_TRUSTED_CA_FILE'),
    peerCa: textOf('ETCD_PEER_TRUSTED_CA_FILE') ?? '',
    serverChain: textOf('ETCD_CERT_FILE') ?? '',
    peerNames: [
      ...ofPeers.map(({ commonName }) => commonName),
      ...(settings['ETCD_PEER_CERT_ALLOWED_CN']?.split(',') ?? []),
    ],
    revoked: isOurList
      ? lists
          .flatMap((path) => readRevocationLists(contentAt(path)) ?? [])
          .flatMap(({ serials }) => [...serials])
      : undefined,
  };
}
