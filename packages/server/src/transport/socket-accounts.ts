/** Charges a listener's sockets to the memory budget, from when they are accepted until they close. */
import type { Socket } from 'node:net';
import type { BudgetAccount, MemoryBudget } from '@kv/load';
import { remoteAddressOf } from '@kv/rpc';
import { plainSocketOf } from '../tls/tls-acceptor.js';

/**
 * The resident memory of one socket, on and off the JavaScript heap. With its HTTP/2 state, which `@kv/rpc` charges,
 * a plain connection took 18 kB and one with TLS 73 kB, on Node 26 for x86-64.
 */
const PLAIN_SOCKET_BYTES = 8 * 1024;
const TLS_SOCKET_BYTES = 64 * 1024;

export class SocketAccounts {
  readonly #budget: MemoryBudget;
  readonly #bytes: number;
  readonly #accounts = new WeakMap<Socket, BudgetAccount>();

  constructor(budget: MemoryBudget, isSecure: boolean) {
    this.#budget = budget;
    this.#bytes = isSecure ? TLS_SOCKET_BYTES : PLAIN_SOCKET_BYTES;
  }

  /**
   * Charges a new socket, which counts as idle until {@link use} is called. If the budget has no room, destroys the
   * socket and returns false.
   */
  admit(socket: Socket): boolean {
    const account = this.#budget.open({
      client: remoteAddressOf(socket) ?? 'unix',
      what: 'a connection',
      shed: () => socket.destroy(),
    });
    if (!account.reserve(this.#bytes)) {
      account.close();
      socket.destroy();
      return false;
    }
    account.setIdle(true);
    this.#accounts.set(socket, account);
    socket.once('close', () => {
      account.close();
    });
    return true;
  }

  /**
   * Marks a socket as no longer idle, because the client has started to use it. The argument may also be the TLS socket
   * on top of it.
   */
  use(socket: Socket): void {
    (this.#accounts.get(socket) ?? this.#accounts.get(plainSocketOf(socket)))?.setIdle(false);
  }
}
