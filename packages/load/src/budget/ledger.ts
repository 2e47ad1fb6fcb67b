/** What a memory budget records about each account, and about the connection and the host that the account belongs to. */
import { LinkedList, type Link } from '@kv/wire';
import { hostOf } from '../identity.js';

/** Something that holds memory for a client. */
export interface BudgetHolder {
  /** The client's remote address, as `Peer.address` has it. Accounts with the same host and port count as one client. */
  readonly client: string;
  /** What is held, for the log, such as `unread responses`. */
  readonly what: string;
  /** True for memory that cannot be freed and that goes away by itself, such as a message between threads. It is counted, but never shed. */
  readonly isPinned?: boolean;
  /** Ends the request, stream or connection and frees its memory. The account is already closed. */
  shed(): void;
}

/** All clients with one remote address. */
export interface Host {
  readonly name: string;
  reservedBytes: number;
  /** The standing state that this host's clients do not use. */
  idleBytes: number;
  clients: number;
}

/** All accounts of one connection. */
export interface Client {
  /** Undefined if the address does not identify a connection, as on a Unix socket. Each account is then a client of its own. */
  readonly address: string | undefined;
  readonly host: Host;
  /** Oldest first. */
  readonly ledgers: LinkedList<Ledger>;
  heldBytes: number;
  reservedBytes: number;
  /** The part of `reservedBytes` that the client does not use. */
  idleBytes: number;
  /** The budget's generation in which no room could be made for this client. */
  refusedIn: number;
}

export interface Ledger {
  readonly holder: BudgetHolder;
  readonly client: Client;
  /** Its place among the client's ledgers. */
  readonly link: Link<Ledger>;
  heldBytes: number;
  reservedBytes: number;
  /** The budget's tick at the last progress, or when the account began to hold bytes. */
  progressTick: number;
  /** The budget's tick at which the account became idle; undefined while it is in use. */
  idleTick: number | undefined;
  isClosed: boolean;
}

/** The clients that have an open account, oldest first. */
export class Clients {
  readonly all: Set<Client> = new Set();
  readonly hosts: Map<string, Host> = new Map();
  readonly #byAddress = new Map<string, Client>();

  /** Finds or adds the client with this address. */
  of(address: string): Client {
    const known = this.#byAddress.get(address);
    if (known !== undefined) return known;
    const name = hostOf(address);
    const host = this.hosts.get(name) ?? { name, reservedBytes: 0, idleBytes: 0, clients: 0 };
    this.hosts.set(name, host);
    host.clients += 1;
    const client: Client = {
      address: address.includes(':') ? address : undefined,
      host,
      ledgers: new LinkedList(),
      heldBytes: 0,
      reservedBytes: 0,
      idleBytes: 0,
      refusedIn: -1,
    };
    this.all.add(client);
    if (client.address !== undefined) this.#byAddress.set(address, client);
    return client;
  }

  /** Removes a closed ledger, and with the last one its client. */
  remove(ledger: Ledger): void {
    const { client } = ledger;
    client.ledgers.remove(ledger.link);
    if (!client.ledgers.isEmpty) return;
    this.all.delete(client);
    if (client.address !== undefined) this.#byAddress.delete(client.address);
    client.host.clients -= 1;
    if (client.host.clients === 0) this.hosts.delete(client.host.name);
  }
}
