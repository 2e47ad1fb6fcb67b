/** The connection to the member that served the page, for one user. The password is kept only in the client's memory. */
import { Client, type AuthOptions } from '@kv/client/browser';
import { services } from '@kv/client/browser-admin';
import { RpcStore, statusOf, type Span, type Status } from '@kv/ctl/browser';
import { fromBytes, toBytes } from '../data/bytes.js';
import { Cell } from '../data/cell.js';
import { pause, repeat } from '../data/clock.js';
import { within } from '../data/spans.js';
import { EVERYTHING, grantsOf, type Grants } from './grants.js';
import { needsLogin } from './problems.js';

const TIMEOUT_MS = 15_000;
const HEARTBEAT_MS = 1500;
const HEARTBEAT_TIMEOUT_MS = 4000;
/** The member decides what is too large. This is above any sensible `--max-request-bytes`. */
const REQUEST_BYTES_MAX = 16 * 1024 * 1024;

export type Link = 'connected' | 'lost' | 'loggedOut';

export class Session {
  readonly client: Client;
  readonly store: RpcStore;
  /** Undefined if authentication was off when the session began. */
  readonly user: string | undefined;
  readonly grants: Cell<Grants>;
  readonly status: Cell<Status>;
  readonly link = new Cell<Link>('connected');
  /** Rises whenever everything on the screen must be read again: after a lost connection, and after a write of the console. */
  readonly epoch = new Cell(0);
  readonly #closing = new AbortController();

  /** Rejects with an error for which `needsLogin` holds if credentials are missing or wrong. */
  static async open(auth?: AuthOptions): Promise<Session> {
    const client = await Client.open({
      endpoints: [location.origin],
      timeoutMs: TIMEOUT_MS,
      dialTimeoutMs: TIMEOUT_MS,
      requestBytesMax: REQUEST_BYTES_MAX,
      ...(auth && { auth }),
    });
    try {
      await client.raw.authenticate();
      // Unlike AuthStatus, Status needs no quorum, so the console also opens when it is needed most.
      const status = await readStatus(client);
      const grants = auth === undefined ? EVERYTHING : await grantsOf(client, auth.user);
      return new Session(client, auth?.user, grants, status);
    } catch (error) {
      await client.close();
      throw error;
    }
  }

  private constructor(client: Client, user: string | undefined, grants: Grants, status: Status) {
    this.client = client;
    this.user = user;
    this.grants = new Cell(grants);
    this.status = new Cell(status);
    const { signal } = this.#closing;
    this.store = this.storeUntil(signal);
    void pause(HEARTBEAT_MS, signal).then(() => repeat(() => this.#beat(), HEARTBEAT_MS, signal));
  }

  get closed(): AbortSignal {
    return this.#closing.signal;
  }

  /** Returns a store whose requests end when the signal aborts. */
  storeUntil(signal: AbortSignal): RpcStore {
    const requestBytesMax = REQUEST_BYTES_MAX;
    return new RpcStore({
      client: this.client.raw,
      settings: { signal },
      requestBytesMax,
      toBytes,
      fromBytes,
    });
  }

  /** Returns the parts of a span that the user may read. */
  readable(span: Span): Span[] {
    return within(this.grants.value.readable, span);
  }

  refresh(): void {
    this.epoch.set(this.epoch.value + 1);
  }

  async reloadGrants(): Promise<void> {
    if (this.user === undefined) return;
    const grants = await grantsOf(this.client, this.user);
    if (JSON.stringify(grants) !== JSON.stringify(this.grants.value)) this.grants.set(grants);
  }

  async close(): Promise<void> {
    this.#closing.abort();
    await this.client.close();
  }

  async #beat(): Promise<void> {
    try {
      const status = await readStatus(this.client);
      const hasRecovered =
        this.link.value === 'lost' || (status.hasLeader && !this.status.value.hasLeader);
      this.status.set(status);
      this.link.set('connected');
      if (hasRecovered) this.refresh();
    } catch (error) {
      if (!this.closed.aborted) this.link.set(needsLogin(error) ? 'loggedOut' : 'lost');
    }
  }
}

async function readStatus({ raw }: Client): Promise<Status> {
  return statusOf(
    await raw.call(services.maintenance.status, {}, { timeoutMs: HEARTBEAT_TIMEOUT_MS }),
  );
}
