/** Kills a member again and again under Kubernetes' writes. After each start, its history must hold every acknowledged write and nothing else. */
import { setTimeout as delay } from 'node:timers/promises';
import { crc32 } from 'node:zlib';
import {
  CompactionRequest,
  Event_EventType,
  kvService,
  LeaseGrantRequest,
  leaseService,
  RangeRequest,
  TxnResponse,
  WatchCreateRequest,
  WatchRequest,
  watchService,
} from '@kv/proto';
import { Random } from '../kubernetes/random.js';
import { PREFIXES } from '../kubernetes/resources.js';
import { encodeTransaction } from '../kubernetes/transaction.js';
import { IN_FLIGHT_MAX, WriteMix } from '../kubernetes/write-mix.js';
import type { Write } from '../kubernetes/write-mix.js';
import { RpcClient } from '../rpc-client.js';
import type { Side } from '../side.js';

const PODS = 2000;
/** Longer than the writes between two kills, so that a lease expires only after its last write. */
const LEASE_SECONDS = 4n;
const ALL = { key: Buffer.from('/registry/'), rangeEnd: Buffer.from('/registry0') };
const HISTORY_MS_MAX = 60_000;

/** A change of one key. A deletion has no checksum. */
export interface Change {
  readonly key: string;
  readonly revision: number;
  readonly checksum: number | undefined;
}

/** A write that was sent. It has no revision unless it was acknowledged. */
export interface Sent {
  readonly write: Write;
  readonly checksum: number | undefined;
  revision?: number;
}

/**
 * Throws unless `history` has every acknowledged write, and otherwise only unacknowledged ones and the expiry of Kubernetes' events.
 * Returns the revision of each unacknowledged write that was applied.
 */
export function checkHistory(sent: readonly Sent[], history: readonly Change[]): Map<Sent, number> {
  const acknowledged = new Map<number, Sent>();
  const uncertain = new Map<string, Sent>();
  for (const each of sent) {
    if (each.revision === undefined) uncertain.set(each.write.object.key, each);
    else if (acknowledged.has(each.revision))
      throw new Error(`two writes got revision ${each.revision}`);
    else acknowledged.set(each.revision, each);
  }
  const applied = new Map<Sent, number>();
  for (const { key, revision, checksum } of history) {
    if (checksum === undefined && key.startsWith(PREFIXES.events)) continue;
    const cause = acknowledged.get(revision) ?? uncertain.get(key);
    if (cause?.write.object.key !== key || cause.checksum !== checksum) {
      throw new Error(`revision ${revision} changes ${key} in a way that no write did`);
    }
    if (acknowledged.delete(revision)) continue;
    uncertain.delete(key);
    applied.set(cause, revision);
  }
  for (const [revision, { write }] of acknowledged) {
    throw new Error(
      `the acknowledged write of ${write.object.key} at revision ${revision} is lost`,
    );
  }
  return applied;
}

/** Reads the changes after revision `after`, up to at least `through`. */
async function readHistory(url: string, after: number, through: number): Promise<Change[]> {
  const changes: Change[] = [];
  const client = new RpcClient(url);
  const value = WatchCreateRequest.create({ ...ALL, startRevision: BigInt(after + 1) });
  client
    .bidi(watchService.watch, ({ events }) => {
      for (const { type, kv } of events) {
        const checksum = type === Event_EventType.DELETE ? undefined : crc32(kv?.value ?? '');
        const key = Buffer.from(kv?.key ?? []).toString();
        changes.push({ key, revision: Number(kv?.modRevision), checksum });
      }
    })
    .send(WatchRequest.create({ requestUnion: { $case: 'createRequest', value } }));
  const deadlineMs = performance.now() + HISTORY_MS_MAX;
  const isComplete = (): boolean => (changes.at(-1)?.revision ?? after) >= through;
  while (!isComplete() && performance.now() < deadlineMs) await delay(10);
  client.close();
  if (!isComplete()) throw new Error(`the history does not reach revision ${through}`);
  return changes;
}

export class KillCampaign {
  acknowledged = 0;
  readonly #side: Side;
  readonly #mix = new WriteMix(PODS, 1, 'random');
  readonly #random = new Random(1);
  /** The keys that the campaign has written and that exist at revision `#checked`. */
  readonly #live = new Map<string, Change>();
  #checked: number;
  readonly #sent: Sent[] = [];
  /** The first key whose `mod_revision` was not the acknowledged one. */
  #misjudged: string | undefined;

  private constructor(side: Side, revision: number) {
    this.#side = side;
    this.#checked = revision;
  }

  /** Creates the nodes and pods. */
  static async begin(side: Side): Promise<KillCampaign> {
    const campaign = new KillCampaign(side, await side.revision());
    let left = campaign.#mix.initialWrites;
    await campaign.#writeWhile(() => left-- > 0, 0n);
    await campaign.#check();
    return campaign;
  }

  /** Writes for a random time, kills the member, and checks it. Returns the milliseconds that its start took. */
  async kill(compactsFirst: boolean): Promise<number> {
    const side = this.#side;
    if (compactsFirst) {
      const revision = BigInt(this.#checked);
      await side.client.unary(kvService.compact, CompactionRequest.create({ revision }));
    }
    const grant = LeaseGrantRequest.create({ TTL: LEASE_SECONDS });
    const { ID: lease } = await side.client.unary(leaseService.leaseGrant, grant);
    const writing = this.#writeWhile(() => true, lease);
    // Only a write that fails before the kill is an error.
    await Promise.race([writing, delay(100 + this.#random.below(1500))]);
    await side.leader.stop('SIGKILL');
    await writing.catch(() => undefined);
    await side.stop();
    const startMs = await side.start();
    await this.#check();
    return startMs;
  }

  /** Compares every key of the campaign with the store. Returns how many other keys the store has. */
  async finish(): Promise<number> {
    const { client } = this.#side;
    const revision = BigInt(this.#checked);
    for (const change of this.#live.values()) {
      const request = RangeRequest.create({ key: Buffer.from(change.key), revision });
      const [kv] = (await client.unary(kvService.range, request)).kvs;
      if (
        Number(kv?.modRevision) !== change.revision ||
        crc32(kv?.value ?? '') !== change.checksum
      ) {
        throw new Error(`${change.key} is not what was acknowledged`);
      }
    }
    const all = RangeRequest.create({ ...ALL, revision, countOnly: true });
    return Number((await client.unary(kvService.range, all)).count) - this.#live.size;
  }

  /** Rejects with the first error, but only once every write has ended, so that no acknowledgement arrives later. */
  async #writeWhile(goesOn: () => boolean, lease: bigint): Promise<void> {
    const errors: unknown[] = [];
    const lane = async (): Promise<void> => {
      while (errors.length === 0 && goesOn()) await this.#write(this.#mix.next(), lease);
    };
    const lanes = Array.from({ length: IN_FLIGHT_MAX }, () =>
      lane().catch((error: unknown) => errors.push(error)),
    );
    await Promise.all(lanes);
    if (errors.length > 0) throw errors[0];
  }

  async #write(write: Write, lease: bigint): Promise<void> {
    const { message, value } = encodeTransaction(
      write,
      write.object.resource === 'events' ? lease : 0n,
    );
    if (!write.isDelete) write.object.fill(value);
    const sent: Sent = { write, checksum: write.isDelete ? undefined : crc32(value) };
    this.#sent.push(sent);
    const call = this.#side.client.open(kvService.txn.path, (response) => {
      const { header, succeeded } = TxnResponse.decode(response);
      if (!succeeded) {
        this.#misjudged ??= write.object.key;
        return;
      }
      sent.revision = Number(header?.revision);
      this.acknowledged++;
      this.#mix.finish(write, sent.revision);
    });
    call.send(message);
    call.finish();
    await call.ended;
  }

  async #check(): Promise<void> {
    if (this.#misjudged !== undefined)
      throw new Error(`the compare of ${this.#misjudged} has failed`);
    const history = await readHistory(this.#side.url, this.#checked, await this.#side.revision());
    const applied = checkHistory(this.#sent, history);
    for (const sent of this.#sent.splice(0)) {
      if (sent.revision !== undefined) continue;
      const { object } = sent.write;
      const revision = applied.get(sent);
      if (revision !== undefined) this.#mix.finish(sent.write, revision);
      else if (object.modRevision > 0)
        this.#mix.finish({ object, isDelete: false }, object.modRevision);
    }
    for (const change of history) {
      if (change.checksum === undefined) this.#live.delete(change.key);
      else this.#live.set(change.key, change);
      this.#checked = change.revision;
    }
  }
}
