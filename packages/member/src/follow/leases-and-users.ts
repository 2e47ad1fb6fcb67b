/** Keeps a follower's leases, users and roles up to date. A watch reports none of them. */
import { AuthState, type AuthBucket } from '@kv/auth';
import { bufferOver } from '@kv/base';
import { decodeLeaseRecord, type LeaseId } from '@kv/lease';
import { authService, leaseService } from '@kv/proto';
import type { Row } from '@kv/snapshot';
import type { EncodedRows, FollowChange } from '../requests/features/following.js';
import { fetchSnapshot } from './new-store.js';
import { change, recordOf, wallMsOf, type FollowerParts } from './parts.js';
import { kindOf, wireKeyIn, type ReceivedSnapshot, type SourceEndpoint } from './ports.js';
import { REQUEST_TIMEOUT_MS } from './source-members.js';

const TTL_REQUESTS_AT_ONCE = 16;
const TTL_REQUESTS_PER_ROUND = 1024;

type LeaseTtl = NonNullable<FollowChange['leases']>[number];

export class Leases {
  readonly #parts: FollowerParts;

  constructor(parts: FollowerParts) {
    this.#parts = parts;
  }

  /** Asks for the TTLs of the leases that have first appeared in a put. One whose keys are gone again waits for `compareLists`. */
  async confirmNew(endpoint: SourceEndpoint): Promise<void> {
    const { following, lessor } = this.#parts.context.state;
    const ids = following.unconfirmedLeases().filter((id) => lessor.find(id)?.keyCount !== 0);
    await this.#copyTtls(endpoint, ids);
  }

  /**
   * Adds the leases that have no keys, and forgets those that the source no longer lists. The list may be stale, but that does no harm: a
   * lease with keys is never forgotten, and the next put or list brings any other back.
   */
  async compareLists(endpoint: SourceEndpoint): Promise<void> {
    const { following, lessor } = this.#parts.context.state;
    const unused = [...lessor.leases()].filter(({ keyCount }) => keyCount === 0);
    const { leases } = await endpoint.call(leaseService.leaseLeases, {}, REQUEST_TIMEOUT_MS);
    const listed = new Set(leases.map(({ ID }) => ID as LeaseId));
    const unconfirmed = new Set(following.unconfirmedLeases());
    const gone = unused.filter(({ id }) => !listed.has(id));
    const unknown = [...listed].filter((id) => !lessor.has(id) || unconfirmed.has(id));
    await this.#save(gone.map(({ id }): LeaseTtl => [String(id), 0]));
    await this.#copyTtls(endpoint, unknown);
  }

  /** Saves the TTLs that it has got even if a request fails. Otherwise no large round would ever succeed with an unreliable source. */
  async #copyTtls(endpoint: SourceEndpoint, all: readonly LeaseId[]): Promise<void> {
    const ask = async (id: LeaseId): Promise<LeaseTtl> => {
      try {
        const request = { ID: id, keys: false };
        const found = await endpoint.call(
          leaseService.leaseTimeToLive,
          request,
          REQUEST_TIMEOUT_MS,
        );
        return [String(id), Number(found.grantedTTL)];
      } catch (error) {
        if (wireKeyIn(error) === 'leaseNotFound') return [String(id), 0];
        throw error;
      }
    };
    const ids = all.slice(0, TTL_REQUESTS_PER_ROUND);
    const ttls: LeaseTtl[] = [];
    const failures: unknown[] = [];
    while (ids.length > 0 && failures.length === 0) {
      for (const result of await Promise.allSettled(ids.splice(0, TTL_REQUESTS_AT_ONCE).map(ask))) {
        if (result.status === 'fulfilled') ttls.push(result.value);
        else failures.push(result.reason);
      }
    }
    await this.#save(ttls);
    if (failures.length > 0) throw failures[0];
  }

  async #save(leases: readonly LeaseTtl[]): Promise<void> {
    if (leases.length > 0) await change(this.#parts, { leases });
  }
}

export class Users {
  /** When the users were last known to equal the source's. The record has an older value. */
  equalAtMs: number;
  /** Whether the source's users, roles or need for authentication differed at the last check. */
  areStale = false;
  readonly #parts: FollowerParts;

  constructor(parts: FollowerParts) {
    this.#parts = parts;
    this.equalAtMs = recordOf(parts).usersMs;
  }

  /** Compares the revision of the source's users with the follower's, and locks the follower if only the source requires authentication. */
  async check(endpoint: SourceEndpoint): Promise<void> {
    const { auth } = this.#parts.context.state;
    const askedMs = wallMsOf(this.#parts);
    const status = await endpoint.call(authService.authStatus, {}, REQUEST_TIMEOUT_MS);
    this.#parts.members.checkHeader(endpoint, status.header);
    this.areStale =
      status.enabled !== auth.isEnabled || Number(status.authRevision) !== auth.revision;
    if (!this.areStale) this.equalAtMs = askedMs;
    // After a refusal, the follower's users may still accept the refused credentials, so only current users end the lock.
    const lacksUsers = !auth.isEnabled || (this.areStale && recordOf(this.#parts).isLocked);
    await this.#setLock(status.enabled && lacksUsers);
  }

  /** Only updates the lock. The source may have another history, in which an equal revision of the users would prove nothing. */
  async checkLock(endpoint: SourceEndpoint): Promise<void> {
    if (this.#parts.context.state.auth.isEnabled) return;
    try {
      const status = await endpoint.call(authService.authStatus, {}, REQUEST_TIMEOUT_MS);
      this.#parts.members.checkHeader(endpoint, status.header);
      await this.#setLock(status.enabled);
    } catch (error) {
      await this.failed(error);
    }
  }

  /**
   * Called with every failure of a request to the source. A follower whose credentials are refused can copy no change of users, not even the
   * one that has revoked them. Without the lock, it would accept a leaked password for ever.
   */
  async failed(error: unknown): Promise<void> {
    if (kindOf(error) === 'credentials') await this.#setLock(true);
  }

  /** Replaces the users and roles, and if asked the leases, by those of a new snapshot. */
  async refresh(withLeases: boolean): Promise<void> {
    const parts = this.#parts;
    const [endpoint] = await parts.members.survey();
    const usersMs = wallMsOf(parts);
    await parts.members.revisionAt(endpoint);
    const snapshot = await fetchSnapshot(parts, endpoint);
    try {
      const encoded = (name: AuthBucket): EncodedRows => snapshot.rows(name).map(encodeRow);
      const users = {
        auth: encoded('auth'),
        authUsers: encoded('authUsers'),
        authRoles: encoded('authRoles'),
      };
      // Rows that cannot be loaded must not reach the log, where they would stop the member at every start.
      const loaded = new AuthState();
      loaded.load((name) => readerOf(snapshot.rows(name)));
      const { enabled } = await endpoint.call(authService.authStatus, {}, REQUEST_TIMEOUT_MS);
      const set = { usersMs, isLocked: enabled && !loaded.isEnabled };
      await change(parts, { set, users, ...(withLeases && { leases: this.#leasesIn(snapshot) }) });
      this.equalAtMs = usersMs;
      this.areStale = false;
    } finally {
      await snapshot.discard();
    }
  }

  #leasesIn(snapshot: ReceivedSnapshot): readonly LeaseTtl[] {
    const ttls = new Map<string, number>();
    for (const { id } of this.#parts.context.state.lessor.leases()) ttls.set(String(id), 0);
    for (const [, value] of snapshot.rows('lease')) {
      const { id, ttlSeconds } = decodeLeaseRecord(value);
      ttls.set(String(id), ttlSeconds);
    }
    return [...ttls];
  }

  async #setLock(isLocked: boolean): Promise<void> {
    const { context, logger } = this.#parts;
    if (isLocked === recordOf(this.#parts).isLocked) return;
    await change(this.#parts, { set: { isLocked } });
    if (!isLocked) return;
    const message = context.state.auth.isEnabled
      ? 'the source has refused the credentials of the follower'
      : 'the source has enabled authentication';
    logger.log('warn', message, {
      hint: "the follower serves no client until it has the source's current users. It needs --follow-user or --follow-cert of a user with the role root for that. One that has stopped following copies no users, so read it through member/owner/socket in its data directory",
    });
  }
}

const encodeRow = ([key, value]: Row): EncodedRows[number] => [
  bufferOver(key).toString('base64'),
  bufferOver(value).toString('base64'),
];

const readerOf = (
  rows: readonly Row[],
): { get(key: Uint8Array): Uint8Array | undefined; entries(): IterableIterator<Row> } => ({
  get: (key) => rows.find(([each]) => bufferOver(each).equals(key))?.[1],
  entries: () => rows.values(),
});
