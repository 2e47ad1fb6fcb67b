/** Generates machines on which a name is looked up: their files, their host name and their name servers. */
import { Random } from '../chaos/random.js';
import type { Entry, Fault, NameServer } from './name-server.js';

export interface Case {
  readonly title: string;
  readonly kind: 'forward' | 'srv' | 'reverse';
  /** The host of an endpoint, the domain of `--discovery-srv`, or the address from which a peer connects. */
  readonly name: string;
  readonly resolvConf: string;
  readonly servers: readonly NameServer[];
  readonly hosts?: string;
  readonly nsswitch?: string;
  readonly hostname?: string;
  /** The only address on which the endpoint listens. */
  readonly listensOn?: string;
}

const DOMAINS = ['corp.test', 'svc.cluster.local', 'lab.test'];
const HARMLESS: readonly Fault[] = ['truncates', 'aliases', 'stray-first', 'fails-aaaa'];
const FAILING: readonly Fault[] = [
  'servfail',
  'refused',
  'notimp',
  'lame',
  'cut',
  'closed',
  'fails-once',
  'tcp-only',
  'truncates-without-tcp',
];
const SERVER_LINES = [
  'nameserver\t@',
  'nameserver @\t# ours',
  'nameserver @ ; ours',
  '  nameserver  @ ',
  'nameserver @ 127.0.0.1',
  'nameserver\nnameserver ns.test\nnameserver @',
  '#nameserver @',
  '; nameserver @',
  'nameserver @#ours',
  'NAMESERVER @',
  'nameserver @:53',
];
const SEARCH_LINES = [
  'search @',
  'search @ @',
  'search\t@.\t@',
  'search @ # @',
  'search a..b @',
  'search .',
  'search',
  'domain @',
  'domain @ @',
  'domain',
  '# search @',
  'sortlist 127.3.0.0',
];
const OPTIONS = [
  'ndots:0',
  'ndots:2',
  'ndots:5',
  'ndots:99',
  'ndots:x',
  'ndots:-1',
  'attempts:0',
  'attempts:1',
  'attempts:3',
  'timeout:30',
  'use-vc',
  'single-request',
  'edns0 trust-ad',
  'inet6',
  '#',
];
const HOSTS_LINES = [
  'IP NAME',
  'IP\tother\tNAME # ours',
  '  IP NAME#ours',
  'IP NAME\r',
  '# IP NAME',
  'IP other # NAME',
  'IP NAME-2',
  'IP.1 NAME',
  'NAME IP',
  'IP\nNAME',
];
const SOURCES = [
  'files dns',
  'dns files',
  'files',
  'dns',
  'files # dns',
  'files [NOTFOUND=return] dns',
  'files\nhosts: dns',
];

/** The same seed gives the same case. */
export function generate(seed: number): Case {
  const random = new Random(seed);
  const kind = (['srv', 'reverse'] as const)[seed % 5] ?? 'forward';
  const { zoneOf, ...subject } = { forward, srv, reverse }[kind](random);
  const addresses = ['127.0.0.2', random.pick(['127.0.0.3', '::1']), '127.0.0.4', '127.0.0.5'];
  const servers = addresses
    .slice(0, random.pick([0, 1, 1, 2, 2, 2, 3, 4]))
    .map((address, index): NameServer => ({
      address,
      zone: zoneOf(index + 2),
      fault: random.pick([
        'none',
        random.pick(HARMLESS),
        random.pick(FAILING),
        random.pick(FAILING),
      ]),
      lagMs: random.pick([0, 0, 0, 80]),
    }));
  const some = (most: number, make: () => string): string[] =>
    Array.from({ length: random.between(0, most) }, make);
  const lines = [
    ...servers.map(({ address }) =>
      random.pick(['nameserver @', random.pick(SERVER_LINES)]).replace('@', address),
    ),
    ...some(2, () => random.pick(SEARCH_LINES).replace(/@/g, () => random.pick(DOMAINS))),
    ...some(2, () => `options ${some(3, () => random.pick(OPTIONS)).join(' ')}`),
  ];
  const [first] = servers;
  if (first !== undefined && random.next() < 0.12) {
    const late = random.pick([
      { fault: 'silent' },
      { fault: 'wrong-id' },
      { fault: 'drops-aaaa' },
      { lagMs: 3000 },
    ] as const);
    servers[0] = { ...first, ...late };
    lines.push('options timeout:1 attempts:1');
  }
  // This server is asked if the file names none.
  if (random.next() < 0.5) servers.push({ address: '127.0.0.1', zone: zoneOf(1) });
  return {
    title: `seed ${seed}`,
    kind,
    ...subject,
    servers,
    resolvConf: lines.join(random.pick(['\n', '\n', '\n\n', '\r\n'])) + random.pick(['\n', '']),
    hostname: random.pick(['node', `node.${random.pick(DOMAINS)}`]),
  };
}

interface Subject extends Pick<Case, 'name' | 'hosts' | 'nsswitch'> {
  /** Each server has its own address for each full name, so the verdict shows whose response has counted. */
  readonly zoneOf: (server: number) => Entry[];
}

const fullNames = (bare: string): string[] => [bare, ...DOMAINS.map((each) => `${bare}.${each}`)];

function files(random: Random, address: string, name: string): Pick<Case, 'hosts' | 'nsswitch'> {
  const line = random.pick(HOSTS_LINES).replace('IP', address).replace('NAME', name);
  return {
    hosts: random.pick(['', line]),
    nsswitch: random.pick(['', `passwd: files\nhosts:\t${random.pick(SOURCES)}\n`]),
  };
}

function forward(random: Random): Subject {
  const usual = random.pick(['db', 'db', 'DB', 'db.shop', 'db.corp.test', 'db.corp.test.']);
  const odd = random.pick(['db_1', 'db-', 'db.onion', 'db.local', '1db', 'x'.repeat(64)]);
  const name = random.next() < 0.85 ? usual : odd;
  const bare = name.toLowerCase().replace(/\.$/, '');
  const listed = random.pick(['127.9.9.9', '127.9.9.9', '0:0:0:0:0:0:0:1', '::ffff:127.9.9.9']);
  const type = random.pick(['A', 'A', 'A', 'A', 'AAAA'] as const);
  return {
    name,
    ...files(random, listed, random.pick([name, bare.toUpperCase()])),
    zoneOf: (server) =>
      fullNames(bare)
        .map((full, index): Entry => [
          full,
          type,
          type === 'A' ? `127.${server}.${index}.1` : '::1',
        ])
        .filter(() => random.next() < 0.5),
  };
}

function srv(random: Random): Subject {
  const name = random.pick(['shop', 'shop.test', 'shop.test.']);
  const names = fullNames(`_etcd-client._tcp.${name.replace(/\.$/, '')}`);
  // A client connects to all targets at once, so those of one response share an address.
  const spare = random.next() < 0.9 ? 'spare' : 'not/valid';
  return {
    name,
    hosts: [1, 2, 3, 4, 5]
      .flatMap((server) =>
        names.map((_, n) => `127.${server}.${n}.1 t${server}-${n}.test spare${server}-${n}.test\n`),
      )
      .join(''),
    zoneOf: (server) =>
      names.flatMap((full, n): Entry[] =>
        random.next() < 0.5
          ? [
              [full, 'SRV', `20 ${spare}${server}-${n}.test`],
              [full, 'SRV', `10 t${server}-${n}.test`],
            ]
          : [],
      ),
  };
}

/** The peer's certificate is for `*.peers.test` and `peer.exact.test`. */
function reverse(random: Random): Subject {
  const [name, spelled, arpa] = random.pick([
    ['127.7.8.9', '127.7.8.9', '9.8.7.127.in-addr.arpa'],
    ['::1', '0:0::0001', `1.${'0.'.repeat(31)}ip6.arpa`],
  ] as const);
  const odd = ['a.b.peers.test', 'peer.exact.test', 'a.other.test', 'peers.test', 'a!.peers.test'];
  const target = (): string => random.pick(['a.peers.test', random.pick(odd)]);
  return {
    name,
    ...files(random, spelled, target()),
    zoneOf(): Entry[] {
      if (random.next() < 0.2) return [['peer.exact.test', name === '::1' ? 'AAAA' : 'A', name]];
      return Array.from({ length: random.between(0, 2) }, () => [arpa, 'PTR', target()]);
    },
  };
}
