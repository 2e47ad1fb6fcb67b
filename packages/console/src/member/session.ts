/** The connection to the member that served the page, or to the one that kvctl has chosen, for one user. A password is kept only in memory. */
import { Client, type AuthOptions } from '@kv/client/browser';
import {
  EVERYTHING,
  hasCode,
  RpcStore,
  statusOf,
  within,
  type Grants,
  type Span,
  type Status,
} from '@kv/ctl/browser';
import { authService } from '@kv/proto/auth';
import { maintenanceService } from '@kv/proto/maintenance';
import { fromBytes, toBytes } from '../data/bytes.js';
import { Cell } from '../data/cell.js';
import { nowMs, pause, repeat } from '../data/clock.js';
import { grantsOf } from './grants.js';
import { describeKvctl, isServedByKvctl, keyOfPage, urlOf, type Kvctl } from './kvctl.js';
import { baseUrl, request } from './origin.js';
import { isShutOut, needsLogin } from './problems.js';

const TIMEOUT_MS = 15_000;
const HEARTBEAT_MS = 1500;
const HEARTBEAT_TIMEOUT_MS = 4000;
/** The member decides what is too large. This is above any sensible `--max-request-bytes`. */
const REQUEST_BYTES_MAX = 16 * 1024 * 1024;

export type Link = 'connected' | 'lost' | 'loggedOut';

/** A user logs in to a member with a password or a client certificate. kvctl logs in by itself, and wants its own key from the page. */
type Credentials =
  | {
      readonly auth: AuthOptions | undefined;
      readonly commonName: string | undefined;
      readonly key?: undefined;
      readonly kvctl?: undefined;
    }
  | {
      readonly auth?: undefined;
      readonly commonName?: undefined;
      readonly key: string;
      readonly kvctl: Kvctl;
    };

export class Session {
  readonly client: Client;
  readonly store: RpcStore;
  /** Undefined if neither a password, nor a certificate, nor kvctl's credentials name a user. */
  readonly user: string | undefined;
  /** Set if kvctl serves the page. */
  readonly kvctl: Cell<Kvctl | undefined>;
  readonly grants: Cell<Grants>;
  readonly status: Cell<Status>;
  readonly link = new Cell<Link>('connected');
  /** Set while the member does not respond or knows no leader: the last time at which it did both, or else when the page was opened. */
  readonly staleSinceMs = new Cell<number | undefined>(undefined);
  /** Rises whenever everything on the screen must be read again: after a lost connection, and after a write of the console. */
  readonly epoch = new Cell(0);
  readonly #closing = new AbortController();
  readonly #credentials: Credentials;
  #currentAtMs = nowMs();

  /** Rejects with an error for which `needsLogin` holds if credentials are missing or wrong. */
  static async open(auth?: AuthOptions): Promise<Session> {
    const key = isServedByKvctl() ? await keyOfPage() : undefined;
    const credentials: Credentials =
      key === undefined
        ? { auth, commonName: await commonNameOfBrowser() }
        : { key, kvctl: await describeKvctl(key) };
    const client = await Client.open({
      endpoints: [baseUrl()],
      // Behind a proxy that refuses WebSockets, writes go by POST, which a browser may repeat. Their guards make that harmless.
      allowRepeatedWrites: true,
      // The client asks for idempotency keys without a token. kvctl refuses that, which would look like a failed WebSocket.
      exactlyOnce: key === undefined,
      timeoutMs: TIMEOUT_MS,
      dialTimeoutMs: TIMEOUT_MS,
      requestBytesMax: REQUEST_BYTES_MAX,
      ...(key === undefined ? auth && { auth } : { token: key }),
    });
    try {
      await client.raw.authenticate();
      // Unlike AuthStatus, Status needs no quorum, so the console also opens when it is needed most.
      const status = await readStatus(client);
      const user = userOf(credentials);
      // Reading the roles needs a quorum, but a certificate logs in without one. The roles are then read when the leader is back.
      const grants =
        user === undefined || !status.hasLeader ? EVERYTHING : await grantsOf(client, user);
      return new Session(client, credentials, grants, status);
    } catch (error) {
      await client.close();
      throw error;
    }
  }

  private constructor(client: Client, credentials: Credentials, grants: Grants, status: Status) {
    this.client = client;
    this.#credentials = credentials;
    this.user = userOf(credentials);
    this.kvctl = new Cell(credentials.kvctl);
    this.grants = new Cell(grants);
    this.status = new Cell(status);
    this.#setCurrent(status.hasLeader);
    const { signal } = this.#closing;
    this.store = this.storeUntil(signal);
    void pause(HEARTBEAT_MS, signal).then(() => repeat(() => this.#beat(), HEARTBEAT_MS, signal));
  }

  get closed(): AbortSignal {
    return this.#closing.signal;
  }

  /** Equal for two sessions of the same user with the same cluster. */
  get identity(): string {
    return JSON.stringify([this.status.value.clusterId, this.user]);
  }

  /** Only a password can be given up. A certificate or kvctl would log the user in again at once. */
  get canLogOut(): boolean {
    return this.#credentials.auth !== undefined;
  }

  /** The URL of the member that the page shows. */
  get memberUrl(): string {
    const kvctl = this.kvctl.value;
    return kvctl === undefined ? location.origin : urlOf(kvctl.endpoint, kvctl);
  }

  /** Requests one of the member's HTTP pages, such as `metrics`. */
  getPage(path: string, signal: AbortSignal): Promise<Response> {
    return request(path, this.#credentials.key, { signal });
  }

  /** Returns a token for a request that does not go through the client, which keeps its own token to itself. */
  async token(signal: AbortSignal): Promise<string | undefined> {
    const { auth, key } = this.#credentials;
    if (auth === undefined) return key;
    const password = typeof auth.password === 'string' ? auth.password : await auth.password();
    try {
      const login = { name: auth.user, password };
      return (await this.client.raw.call(authService.authenticate, login, { signal })).token;
    } catch (error) {
      if (hasCode(error, 'authNotEnabled')) return undefined;
      throw error;
    }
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

  /** Throws at once for a read that needs a leader, and without one would only end in a timeout. */
  requireLeader(what: string, advice = ''): void {
    if (!this.status.value.hasLeader)
      throw new Error(`${what} cannot be read until this member knows a leader. ${advice}`.trim());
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
      const { key } = this.#credentials;
      const before = this.status.value;
      const hasRecovered =
        this.link.value === 'lost' ||
        status.id !== before.id ||
        (status.hasLeader && !before.hasLeader);
      if (hasRecovered && key !== undefined) this.kvctl.set(await describeKvctl(key));
      this.link.set('connected');
      this.status.set(status);
      this.#setCurrent(status.hasLeader);
      if (!hasRecovered) return;
      this.refresh();
      // If this fails, the member still checks every request, and the next change of roles causes another attempt.
      if (status.hasLeader) this.reloadGrants().catch(() => undefined);
    } catch (error) {
      const isRefused = needsLogin(error) || (this.kvctl.value !== undefined && isShutOut(error));
      if (!this.closed.aborted) this.link.set(isRefused ? 'loggedOut' : 'lost');
      this.#setCurrent(false);
    }
  }

  #setCurrent(isCurrent: boolean): void {
    if (isCurrent) this.#currentAtMs = nowMs();
    this.staleSinceMs.set(isCurrent ? undefined : this.#currentAtMs);
  }
}

const userOf = ({ auth, kvctl, commonName }: Credentials): string | undefined =>
  auth?.user ?? kvctl?.user ?? commonName;

/** The name in the client certificate that the browser sends. A member that does not respond is reported by the client, which says more. */
async function commonNameOfBrowser(): Promise<string | undefined> {
  try {
    const signal = AbortSignal.timeout(TIMEOUT_MS);
    const response = await request('version?capabilities', undefined, { signal });
    return ((await response.json()) as { readonly commonName?: string }).commonName;
  } catch {
    return undefined;
  }
}

async function readStatus({ raw }: Client): Promise<Status> {
  return statusOf(
    await raw.call(maintenanceService.status, {}, { timeoutMs: HEARTBEAT_TIMEOUT_MS }),
  );
}
