/** Reads and checks the names and addresses of members, and the address of the backup. */
import { isIP } from 'node:net';
import { posix, win32 } from 'node:path';
import { joinHostPort } from '@kv/base';
import { failure } from '../../utility.js';

export interface MemberAddress {
  readonly name: string;
  readonly host: string;
  /** The port for clients. The next two are for the other members and for metrics. */
  readonly port: number;
  /** Further names and addresses for the member's certificate. */
  readonly aliases: readonly string[];
  /** The URLs of an adopted member, whose ports need not follow each other. */
  readonly urls?: MemberUrls | undefined;
}

export interface MemberUrls {
  readonly clientUrl: string;
  readonly peerUrl: string;
  readonly metricsUrl: string;
}

const PORT_DEFAULT = 2379;
const PORTS = 3;
const PORT_MAX = 65_536 - PORTS;
const OWN_FILES =
  /^(ca|users|retired|machines|backup|backup\.key|client\.env|cluster\.json|member\.json)$/i;
const WINDOWS_DEVICES = /^(con|prn|aux|nul|com\d|lpt\d)(\.|$)/i;
const LABEL = /^[a-z\d]([a-z\d-]{0,61}[a-z\d])?$/;

export const urlsOf = ({ host, port, urls }: Omit<MemberAddress, 'name' | 'aliases'>): MemberUrls =>
  urls ?? {
    clientUrl: `https://${joinHostPort(host, port)}`,
    peerUrl: `https://${joinHostPort(host, port + 1)}`,
    metricsUrl: `http://${joinHostPort(host, port + 2)}`,
  };

export const hostOf = (url: URL): string => url.hostname.replace(/^\[|\]$/g, '');

export const isLoopback = (host: string): boolean => /^(localhost|::1|127\.[\d.]+)$/.test(host);

/** The inverse of `parseMember`. */
export const formatMember = ({ name, host, port, aliases }: MemberAddress): string =>
  `${name}=${[joinHostPort(host, port), ...aliases].join(',')}`;

/** A name becomes the name of a folder, which must work on every system. */
export function checkName(name: string, kind: 'member' | 'user'): void {
  const refusal = `${JSON.stringify(name)} cannot be the name of a ${kind}`;
  if (!/^[a-z\d]([\w.@-]{0,62}[a-z\d])?$/i.test(name)) {
    throw failure(`${refusal}: use up to 64 letters and digits, with . _ @ or - between them`);
  }
  if (WINDOWS_DEVICES.test(name)) throw failure(`${refusal}: Windows reserves it for a device`);
  if (kind === 'member' && OWN_FILES.test(name)) {
    throw failure(`${refusal}: the cluster's folder uses that name for its own files`);
  }
}

function parseHost(text: string, wrong: (problem: string) => Error): string {
  const bare = text.replace(/^\[(.*:.*)\]$/, '$1').toLowerCase();
  if (bare.includes('%')) throw wrong('a certificate cannot name the zone of an IPv6 address');
  const host = isIP(bare) === 6 ? new URL(`http://[${bare}]`).hostname.slice(1, -1) : bare;
  if (isIP(host) !== 0) {
    if (!/^(0\.|::$|2(2[4-9]|3\d|55)\.|ff\w\w:)/.test(host)) return host;
    throw wrong(
      `${host} is not the address of one machine; give the one at which the others reach it`,
    );
  }
  // A resolver would read a name that ends in a number, such as 10.0.1, as some other IPv4 address.
  const isName = host.split('.').every((label) => LABEL.test(label)) && !/(^|\.)\d+$/.test(host);
  if (isName && host.length <= 253) return host;
  throw wrong(`${JSON.stringify(text)} is neither an IP address nor a host name`);
}

/** Reads `NAME=HOST[:PORT][,ALIAS...]`. */
export const parseMember = (argument: string): MemberAddress => parseMove(argument, []);

/** Like `parseMember`. One of the `present` members keeps its port, which firewalls and applications know, unless the argument has one. */
export function parseMove(argument: string, present: readonly MemberAddress[]): MemberAddress {
  const wrong = (problem: string): Error => failure(`${argument}: ${problem}`);
  const [, name = '', value = ''] = /^([^=]*)=(.*)$/s.exec(argument) ?? [];
  if (value === '') throw wrong('write a member as NAME=HOST, such as m1=10.0.0.1');
  checkName(name, 'member');
  if (value.includes('://')) throw wrong('give a host such as 10.0.0.1, and not a URL');
  if (value.includes('=')) throw wrong('separate the members with spaces');
  const [first = '', ...others] = value.split(',');
  const usual = present.find((each) => each.name === name)?.port ?? PORT_DEFAULT;
  const [, host = first, digits = String(usual)] = /^(\[.*\]|[^:]*):([^:]*)$/.exec(first) ?? [];
  const port = /^\d+$/.test(digits) ? Number(digits) : 0;
  if (port < 1 || port > PORT_MAX) throw wrong(`the port must be a number from 1 to ${PORT_MAX}`);
  if (port === PORT_DEFAULT + 1 && port !== usual) {
    throw wrong(
      `give the port for clients, usually ${PORT_DEFAULT}; the peer port is the next one`,
    );
  }
  const aliases = others.map((alias) => parseHost(alias, wrong));
  return { name, host: parseHost(host, wrong), port, aliases };
}

/** Throws if these members cannot form one cluster. */
export function checkMembers(members: readonly MemberAddress[]): void {
  const machineOf = ({ host }: MemberAddress): string => host.replace(/^localhost$/, '127.0.0.1');
  for (const [index, b] of members.entries()) {
    for (const a of members.slice(0, index)) {
      if (a.name.toLowerCase() === b.name.toLowerCase()) {
        throw failure(`two members have the name ${a.name}; names must differ in more than case`);
      }
      if (machineOf(a) === machineOf(b) && Math.abs(a.port - b.port) < PORTS) {
        const example = formatMember({ ...b, port: a.port + 10 });
        throw failure(
          `${a.name} and ${b.name} have the same address. Give each its own machine, or three ports of its own, as in ${example}`,
        );
      }
      if (isLoopback(a.host) !== isLoopback(b.host)) {
        const [local, remote] = isLoopback(a.host) ? [a, b] : [b, a];
        throw failure(
          `${remote.name} cannot reach ${local.name} at ${local.host}, which is a loopback address`,
        );
      }
    }
  }
}

/** Checks only the form, because the workstation need not reach the backup. */
export async function checkBackupTarget(
  target: string,
  members: readonly { readonly host: string }[],
): Promise<void> {
  // Several members on one machine are a practice cluster, which has its own data directories. In the image, its folder is below /var/lib/etcd.
  const isPractice = members.length > 1 && members.every(({ host }) => isLoopback(host));
  if (target.startsWith('s3://')) {
    if (/:\/\/([^/?]*|[^/?:]*:[^?]*)@/.test(target)) {
      throw failure(
        'the address of a backup takes no credentials: set AWS_ACCESS_KEY_ID and AWS_SECRET_ACCESS_KEY with --set or with `kvutl cluster set`',
      );
    }
    (await import('@kv/backup')).parseBucket(target, '');
  } else if (!win32.isAbsolute(target)) {
    // The rules of Windows also accept a path that begins with a slash.
    throw failure(
      `the backup ${JSON.stringify(target)} is neither s3://bucket/prefix nor the absolute path of a folder that all members share`,
    );
  } else if (!isPractice && /^\/var\/lib\/(private\/)?etcd(\/|$)/.test(posix.normalize(target))) {
    throw failure(`the backup ${target} is inside the data directory, and would be lost with it`);
  }
}
