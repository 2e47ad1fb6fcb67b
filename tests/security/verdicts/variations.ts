/** The ways in which a case departs from its recipe. The groups only steer the mix: etcd decides what is right. */
import { Tag, der } from '@kv/rpc';
import {
  NO_AUTHORITY,
  REVOKED_SERIAL,
  altNames,
  authority,
  bytes,
  dns,
  extension,
  ip,
  keyUsage,
  nameOf,
  oid,
  purposes,
  sequence,
  text,
  type Draft,
} from './drafts.js';
import { LOOPBACK, addIntermediate, type Chain } from './recipes.js';

export type Variations = Readonly<Record<string, (chain: Chain) => unknown>>;

const EXPIRED = [-30, -1] as const;
const UNKNOWN_ID = '2a0304';
const NETSCAPE_TYPE = '6086480186f8420101';

const middle = (c: Chain): Draft => c.intermediates[0] ?? addIntermediate(c);
const someCa = (c: Chain): Draft => c.random.pick([c.root, ...c.intermediates]);
const someSigned = (c: Chain): Draft => c.random.pick([c.leaf, ...c.intermediates]);
const someOne = (c: Chain): Draft => c.random.pick([c.leaf, someCa(c)]);
const twin = (of: Draft, changes: Partial<Draft> = {}): Draft => ({
  ...of,
  serial: Uint8Array.of(9),
  ...changes,
});
const extend = (draft: Draft, more: Draft['extensions']): unknown =>
  Object.assign(draft.extensions, more);
const otherPurpose = (c: Chain): Uint8Array =>
  purposes(c.usage === 'server' ? 'client' : 'server', 'email');

/** The address stays in the list, because a member would otherwise look up the names of a dialling peer. */
const named = (c: Chain, name: string, host: string): unknown =>
  Object.assign(c, { names: [dns(name), LOOPBACK], host });

function constrain(
  c: Chain,
  kind: 'permit' | 'exclude',
  names: Uint8Array[],
  isCritical = true,
): void {
  const subtrees = der(kind === 'permit' ? 0xa0 : 0xa1, ...names.map((name) => sequence(name)));
  extend(someCa(c), { constraints: extension('551d1e', sequence(subtrees), isCritical) });
}

const POLICIES = ['2a0301', '2a0302', '551d2000'];
const policies = (...ids: string[]): Uint8Array =>
  extension('551d20', sequence(...ids.map((id) => sequence(oid(id)))));
const policyLimits = (...limits: Uint8Array[]): Uint8Array =>
  extension('551d24', sequence(...limits), true);

/** Go tolerates these. */
export const ODDITIES: Variations = {
  'no digitalSignature': (c) => extend(c.leaf, { usage: keyUsage('encipherData', 'encipherKey') }),
  'leaf may only sign certificates': (c) => extend(c.leaf, { usage: keyUsage('certSign') }),
  'no usages': (c) => extend(c.leaf, { usage: undefined, purposes: undefined }),
  'any purpose': (c) => extend(someOne(c), { purposes: purposes('any') }),
  'only the needed purpose': (c) => extend(someOne(c), { purposes: purposes(c.usage) }),
  'other Netscape type': (c) =>
    extend(c.leaf, {
      type: extension(NETSCAPE_TYPE, bytes(Tag.bitString, 0, c.usage === 'client' ? 0x40 : 0x80)),
    }),
  'unknown extension': (c) => extend(someOne(c), { unknown: extension(UNKNOWN_ID, sequence()) }),
  'leaf is a CA': (c) => extend(c.leaf, { basic: authority() }),
  "issuer's subject": (c) =>
    Object.assign(c.leaf, { name: c.leaf.issuer?.name, authorityKeyId: 'none' }),
  'two common names': (c) => (c.leaf.name = nameOf('users', c.id)),
  'wrong key ID': (c) => (someSigned(c).authorityKeyId = 'wrong'),
  'no key IDs': (c) =>
    Object.assign(someOne(c), { hasSubjectKeyId: false, authorityKeyId: 'none' }),
  'renewed root': (c) => (c.trusted = [twin(c.root)]),
  'expired root beside its successor': (c) => c.trusted.unshift(twin(c.root, { days: EXPIRED })),
  'two roots with one name': (c) => {
    (c.intermediates.at(-1) ?? c.leaf).authorityKeyId = 'none';
    c.trusted.splice(c.random.between(0, 1), 0, twin(c.root, { keySlot: 9 }));
  },
  'version 1 root': (c) => (c.root.isVersion1 = true),
  'root signed with SHA-1': (c) => (c.root.hash = 'sha1'),
  'only the intermediate is trusted': (c) => (c.trusted = [middle(c)]),
  'only the leaf is trusted': (c) => (c.trusted = [c.leaf]),
  'root is sent too': (c) => c.sent.push(c.root),
  'reversed and repeated': (c) => (c.sent = [c.root, ...c.sent.toReversed(), ...c.sent]),
  'expired intermediate beside its successor': (c) =>
    c.sent.unshift(twin(middle(c), { days: EXPIRED })),
  'two intermediates with one name': (c) => c.sent.unshift(twin(middle(c), { keySlot: 9 })),
  'cross-signed by a stranger': (c) =>
    c.sent.unshift(twin(middle(c), { issuer: twin(c.root, { name: nameOf('stranger') }) })),
  'CAs that sign each other': (c) => c.sent.unshift(twin(c.root, { issuer: middle(c) })),
  'exact path length': (c) => extend(c.root, { basic: authority(c.intermediates.length) }),
  'other key type': (c) =>
    (someOne(c).keyType = c.random.pick(['p256', 'p384', 'ed25519', 'rsa1024'] as const)),
  'SHA-384': (c) => (someSigned(c).hash = 'sha384'),
  'RSA-PSS': (c) => (someSigned(c).pssSaltBytes = 32),
  'valid from last century into the next': (c) => (someOne(c).days = [-15_000, 36_500]),
  'wildcard on one label': (c) => named(c, '*.test', 'etcd-0.test'),
  wildcard: (c) => named(c, '*.etcd.test', 'etcd_0.etcd.test'),
  'upper case': (c) => named(c, 'ETCD-0.Etcd.test', 'etcd-0.etcd.test'),
  'URI and email address': (c) =>
    c.names.push(text(0x86, 'spiffe://etcd.test/a'), text(0x81, 'a@etcd.test')),
  'permitted names': (c) => {
    constrain(c, 'permit', [dns('test'), ip(127, 0, 0, 0, 255, 0, 0, 0)]);
  },
  'optional constraint on subjects': (c) => {
    constrain(c, 'permit', [der(0xa4, nameOf('other'))], false);
  },
};

/** Go refuses these, and no oddity makes up for them. */
export const FATAL_DEFECTS: Variations = {
  'expired leaf': (c) => (c.leaf.days = EXPIRED),
  'future leaf': (c) => (c.leaf.days = [1, 30]),
  'leaf for another purpose': (c) => extend(c.leaf, { purposes: otherPurpose(c) }),
  'nothing trusted': (c) => (c.trusted = []),
  'trusted root has another key': (c) => (c.trusted = [twin(c.root, { keySlot: 9 })]),
};

/** Go refuses these, unless they do not apply to the role, or an oddity opens another path. */
export const DEFECTS: Variations = {
  ...FATAL_DEFECTS,
  'CA out of date': (c) => (someCa(c).days = c.random.pick([EXPIRED, [1, 30] as const])),
  'CA for another purpose': (c) => extend(someCa(c), { purposes: otherPurpose(c) }),
  'bad signature': (c) => (someSigned(c).hasBadSignature = true),
  'self-signed leaf': (c) => (c.leaf.issuer = undefined),
  'SHA-1': (c) => (someSigned(c).hash = 'sha1'),
  'short CA key': (c) => (someCa(c).keyType = 'rsa768'),
  'missing intermediate': (c) => {
    middle(c);
    c.sent = [];
  },
  'issuer is no CA': (c) => extend(someCa(c), { basic: NO_AUTHORITY }),
  'intermediate without basic constraints': (c) => extend(middle(c), { basic: undefined }),
  'root without any sign of a CA': (c) => extend(c.root, { basic: undefined, usage: undefined }),
  'version 1 intermediate': (c) => (middle(c).isVersion1 = true),
  'CA may not sign certificates': (c) => extend(someCa(c), { usage: keyUsage('sign', 'crlSign') }),
  'path too long': (c) => {
    middle(c);
    extend(c.root, { basic: authority(c.intermediates.length - 1) });
  },
  'unknown critical extension': (c) =>
    extend(someOne(c), { unknown: extension(UNKNOWN_ID, sequence(), true) }),
  'repeated extension': (c) => {
    extend(c.leaf, { one: extension('2a0305', sequence()), two: extension('2a0305', sequence()) });
    // etcd does not start with such a certificate in its CA file.
    c.trusted = [c.root];
  },
  revoked: (c) => (c.random.pick([c.leaf, ...c.sent]).serial = REVOKED_SERIAL),
  'other address': (c) => (c.names = [ip(127, 0, 0, 2)]),
  'other name': (c) =>
    named(
      c,
      c.random.pick([
        'etcd-1.etcd.test',
        '*.test',
        '*.*.test',
        'etcd-0.*.test',
        '*',
        'etcd.test',
        'etcd-0.etcd.test\0.x',
      ]),
      'etcd-0.etcd.test',
    ),
  'common name beside another DNS name': (c) => {
    c.leaf.name = nameOf('a.etcd.test');
    named(c, 'b.etcd.test', 'a.etcd.test');
  },
  'name not permitted': (c) => {
    constrain(
      c,
      'permit',
      [c.random.pick([dns('cd.test'), ip(10, 0, 0, 0, 255, 0, 0, 0)])],
      c.random.next() < 0.5,
    );
  },
  'name excluded': (c) => {
    constrain(c, 'exclude', [c.random.pick([dns('.TEST'), ip(127, 0, 0, 0, 255, 0, 0, 0)])]);
  },
  'wildcard covers an excluded name': (c) => {
    named(c, '*.etcd.test', 'a.etcd.test');
    constrain(c, 'exclude', [dns('a.etcd.test')]);
  },
  'intermediate has an excluded name': (c) => {
    extend(middle(c), { names: altNames(dns('ca.test')) });
    constrain(c, 'exclude', [dns('ca.test')]);
  },
  'required policy is missing': (c) => extend(middle(c), { limits: policyLimits(bytes(0x80, 0)) }),
};

/** These draw from rules with many combinations, so either verdict is likely. */
export const PUZZLES: Variations = {
  'random constraint': (c) => {
    const domain = (): string =>
      c.random.pick(['test', 'etcd.test', 'a.etcd.test', 'ETCD.test', 'cd.test']);
    const [tag, name] = c.random.pick([
      [0x82, domain()],
      [0x82, `*.${domain()}`],
      [0x81, `a@${domain()}`],
      [0x81, `"a"@${domain()}`],
      [0x86, `https://u@${domain()}:1/x`],
      [0x86, c.random.pick(['urn:x', 'https://127.0.0.1/'])],
    ] as const);
    c.names.push(text(tag, name));
    const prefix = c.random.pick(tag === 0x81 ? ['', '.', 'a@', 'A@'] : ['', '.']);
    constrain(c, c.random.pick(['permit', 'exclude'] as const), [text(tag, prefix + domain())]);
  },
  'random policies': (c) => {
    const { random } = c;
    const maybe = (chance: number, value: Uint8Array): Uint8Array | undefined =>
      random.next() < chance ? value : undefined;
    const count = (tag: number): Uint8Array => bytes(tag, random.between(0, 2));
    addIntermediate(c);
    for (const draft of [c.leaf, ...c.intermediates, c.root]) {
      const pair = sequence(...POLICIES.slice(0, 2).map(oid));
      extend(draft, {
        policies: maybe(0.9, policies(...new Set([random.pick(POLICIES), random.pick(POLICIES)]))),
        limits: maybe(0.6, policyLimits(count(0x80), count(0x81))),
        mappings: maybe(0.4, extension('551d21', sequence(pair))),
        inhibit: maybe(0.3, extension('551d36', count(Tag.integer))),
      });
    }
  },
};

/** Go refuses these and we accept them. Each key is a phrase of docs/differences.md. */
export const DIFFERENCES: Variations = {
  'only in the common name': (c) => {
    c.leaf.name = nameOf('a.etcd.test');
    Object.assign(c, { names: [], host: 'a.etcd.test' });
  },
  'partial wildcard': (c) => named(c, 'etcd-*.etcd.test', 'etcd-0.etcd.test'),
  'trailing dot': (c) => named(c, 'a.etcd.test.', 'a.etcd.test'),
  'IPv4-mapped address': (c) =>
    Object.assign(c, {
      host: '127.0.0.1',
      names: [ip(...Buffer.alloc(10), 255, 255, 127, 0, 0, 1)],
    }),
  'negative serial number': (c) => (c.leaf.serial = Uint8Array.of(0x85)),
  'malformed URI': (c) => c.names.push(text(0x86, 'https://a..test/')),
  'case, spacing or string type': (c) =>
    (c.trusted = [twin(c.root, { name: nameOf(`ROOT  ${c.id}`) })]),
  'no basic constraints': (c) => extend(c.root, { basic: undefined, usage: keyUsage('certSign') }),
  'self-issued intermediate': (c) => {
    const added = addIntermediate(c);
    added.name = (added.issuer ?? c.root).name;
    extend(c.root, { basic: authority(c.intermediates.length - 1) });
  },
  'SHA-224': (c) => (c.leaf.hash = 'sha224'),
  Ed448: (c) => (middle(c).keyType = 'ed448'),
  'another salt length': (c) => (c.leaf.pssSaltBytes = 40),
  'critical constraint on subjects': (c) => {
    constrain(c, 'exclude', [der(0xa4, nameOf('other'))]);
  },
  'critical Netscape certificate type': (c) =>
    extend(c.leaf, { type: extension(NETSCAPE_TYPE, bytes(Tag.bitString, 0, 0xc0), true) }),
};

/** Each of these goes just beyond one of the differences, so both programs must refuse it. */
export const NEAR_MISSES: Variations = {
  'common name not permitted': (c) => {
    DIFFERENCES['only in the common name']?.(c);
    constrain(c, 'permit', [dns('other.test')]);
  },
  'subject not permitted': (c) => {
    c.leaf.name = nameOf(c.id);
    constrain(c, 'permit', [der(0xa4, nameOf('other'))]);
  },
  'critical Netscape type for email': (c) =>
    extend(c.leaf, { type: extension(NETSCAPE_TYPE, bytes(Tag.bitString, 0, 0x20), true) }),
};
