/** Chains with the extensions that common tools give them. */
import type { Random } from '../../chaos/random.js';
import {
  NO_AUTHORITY,
  authority,
  dns,
  ip,
  keyUsage,
  nameOf,
  purposes,
  type Draft,
} from './drafts.js';

/** Who presents the chain: to a member's two listeners, to the command line, or to a member that dials. */
export const ROLES = ['client', 'dialling peer', 'server', 'dialled peer'] as const;
export type Role = (typeof ROLES)[number];

export interface Chain {
  readonly id: string;
  readonly role: Role;
  readonly usage: 'server' | 'client';
  readonly random: Random;
  readonly root: Draft;
  readonly leaf: Draft;
  /** Starts with the issuer of the leaf. */
  readonly intermediates: Draft[];
  /** The certificates that are sent after the leaf. */
  sent: Draft[];
  trusted: Draft[];
  /** The leaf's alternative names. */
  names: Uint8Array[];
  /** The host under which a server is dialled. */
  host: string;
}

const both = purposes('server', 'client');
const usual = { usage: keyUsage('sign', 'encipherKey'), basic: NO_AUTHORITY };
const ofGo = { basic: authority(), usage: keyUsage('sign', 'encipherKey', 'certSign') };

/** The first two follow the page on generating certificates manually in Kubernetes' manual. */
export const RECIPES: Readonly<Record<string, (chain: Chain) => void>> = {
  openssl({ root, leaf }) {
    root.extensions = { basic: authority() };
    root.authorityKeyId = 'key';
    leaf.extensions = { ...usual, usage: keyUsage('encipherKey', 'encipherData'), purposes: both };
    leaf.authorityKeyId = 'key and serial';
  },
  cfssl({ root, leaf, random }) {
    root.extensions = { basic: authority(), usage: keyUsage('certSign', 'crlSign') };
    leaf.extensions = { ...usual, purposes: both };
    if (random.next() < 0.5) Object.assign(leaf, { name: root.name, authorityKeyId: 'none' });
  },
  kubeadm({ root, leaf, role }) {
    root.extensions = { ...ofGo };
    root.serial = Uint8Array.of(0);
    leaf.extensions = { ...usual, purposes: role === 'client' ? purposes('client') : both };
    leaf.hasSubjectKeyId = false;
  },
  'cert-manager'({ root, leaf, random }) {
    root.extensions = { ...ofGo };
    root.keyType = 'p256';
    leaf.extensions = { ...usual };
    leaf.hasSubjectKeyId = false;
    if (random.next() < 0.5) leaf.name = nameOf();
  },
};

const draftOf = (name: string, keySlot: number, issuer?: Draft): Draft => ({
  name: nameOf(name),
  keyType: 'rsa',
  keySlot,
  serial: Uint8Array.of(1, keySlot),
  days: [-30, 365],
  issuer,
  extensions: {},
  hasSubjectKeyId: true,
  authorityKeyId: issuer === undefined ? 'none' : 'key',
});

export const LOOPBACK: Uint8Array = ip(127, 0, 0, 1);

/** The ID is part of each name, so that the CAs of many chains can share one file. */
export function chainOf(id: string, role: Role, recipe: string, random: Random): Chain {
  const root = draftOf(`root ${id}`, 0);
  const chain: Chain = {
    id,
    role,
    random,
    root,
    usage: role === 'client' || role === 'dialling peer' ? 'client' : 'server',
    leaf: draftOf(`leaf ${id}`, 1, root),
    intermediates: [],
    sent: [],
    trusted: [root],
    names: [dns('etcd-0.etcd.test'), LOOPBACK],
    host: random.pick(['etcd-0.etcd.test', '127.0.0.1']),
  };
  RECIPES[recipe]?.(chain);
  return chain;
}

/** Inserts a CA directly above the leaf. */
export function addIntermediate({ id, leaf, intermediates, sent }: Chain): Draft {
  const depth = intermediates.length;
  const added = draftOf(`intermediate ${String(depth)} ${id}`, 2 + depth, leaf.issuer);
  Object.assign(added, { keyType: 'p256', extensions: { ...ofGo } });
  leaf.issuer = added;
  intermediates.unshift(added);
  sent.unshift(added);
  return added;
}
