/** Cases with known verdicts: those that must agree with etcd, and the differences that docs/differences.md lists. */
import type { Case } from './cases.js';
import type { Entry, NameServer } from './name-server.js';

export interface FixedCase extends Case {
  readonly expected: { readonly etcd: string; readonly ours: string };
}

const FOUND = '127.1.1.1';
const OTHER = '127.2.2.2';
const NAME = 'db.corp.test';
const ZONE: readonly Entry[] = [
  [NAME, 'A', FOUND],
  ['db.corp.local', 'A', FOUND],
  ['1.1.1.127.in-addr.arpa', 'PTR', 'a.peers.test'],
  ['_etcd-client._tcp.corp.test', 'SRV', `0 ${NAME}`],
];
const DUAL: readonly Entry[] = [...ZONE, [NAME, 'AAAA', '::1']];
const REVERSE = { kind: 'reverse', name: FOUND } as const;
const SRV = { kind: 'srv', name: 'corp.test' } as const;
const ONE_ATTEMPT = 'nameserver 127.0.0.2\noptions timeout:3 attempts:1';

const servers = (...each: Partial<NameServer>[]): Pick<Case, 'servers'> => ({
  servers: each.map((server, n) => ({ address: `127.0.0.${n + 2}`, zone: ZONE, ...server })),
});

const fixed = (title: string, changes: Partial<Case>, etcd = FOUND, ours = etcd): FixedCase => ({
  title,
  kind: 'forward',
  name: NAME,
  resolvConf: 'nameserver 127.0.0.2\nnameserver 127.0.0.3\n',
  ...servers({}),
  ...changes,
  expected: { etcd, ours },
});

export const AGREEMENTS: readonly FixedCase[] = [
  fixed('SERVFAIL from the first server', servers({ fault: 'servfail' }, {})),
  fixed('REFUSED from the first server', servers({ fault: 'refused' }, {})),
  fixed('SERVFAIL for SRV records', { ...SRV, ...servers({ fault: 'servfail' }, {}) }),
  fixed('a truncated response', servers({ fault: 'truncates' })),
  fixed("the machine's own domain", { name: 'db', hostname: 'node.corp.test' }),
  fixed('a tab and a comment', { resolvConf: 'nameserver 127.0.0.2\t# ours\n' }),
  fixed(
    'a server that takes 4 s, before one that denies the name',
    servers({ lagMs: 4000 }, { zone: [] }),
  ),
  fixed(
    'a late IPv6 address',
    { ...servers({ zone: DUAL, ipv6LagMs: 1500 }), listensOn: '::1' },
    '::1',
  ),
  fixed('.local in DNS', {
    name: 'db.corp.local',
    nsswitch: 'hosts: files mdns4_minimal [NOTFOUND=return] dns',
  }),
  fixed('another source in place of DNS', { nsswitch: 'hosts: files nis' }),
  fixed('a peer', REVERSE, 'accepted'),
  fixed(
    'a peer after the name server has changed',
    { ...REVERSE, ...servers({ address: '127.0.0.9' }), resolvConf: 'nameserver 127.0.0.9' },
    'accepted',
  ),
];

/** Each title is the first cell of a row in docs/differences.md. */
export const DIFFERENCES: readonly FixedCase[] = [
  fixed(
    'A name server takes more than a second',
    servers({ lagMs: 3000 }, { zone: [[NAME, 'A', OTHER]] }),
    FOUND,
    OTHER,
  ),
  fixed(
    'A datagram is lost',
    { ...servers({ fault: 'loses-once' }), resolvConf: ONE_ATTEMPT },
    'refused',
    FOUND,
  ),
  fixed('A name server rejects EDNS', servers({ fault: 'no-edns' }), 'refused', FOUND),
  fixed('A host has IPv4 and IPv6 addresses', servers({ zone: DUAL }), '::1', FOUND),
  fixed('`localhost` is not in `hosts`', { name: 'localhost' }, 'refused', '127.0.0.1'),
  fixed('An address is shortened', { name: '127.1' }, 'refused', '127.0.0.1'),
  fixed(
    '`hosts` spells a name differently',
    { name: 'db.', hosts: `${FOUND} db` },
    'refused',
    FOUND,
  ),
  fixed(
    '`hosts` spells a name differently',
    { ...REVERSE, ...servers(), hosts: `${FOUND} a.PEERS.test` },
    'refused',
    'accepted',
  ),
  fixed(
    '`nsswitch.conf` has tabs between sources',
    { nsswitch: 'hosts: files\tdns', hosts: `${OTHER} ${NAME}` },
    FOUND,
    OTHER,
  ),
  fixed(
    'A client finds a target in an SRV record',
    {
      ...SRV,
      ...servers({ zone: [...ZONE, [`${NAME}.lab`, 'A', OTHER]] }),
      resolvConf: 'nameserver 127.0.0.2\nsearch lab\noptions ndots:5',
    },
    FOUND,
    OTHER,
  ),
];
