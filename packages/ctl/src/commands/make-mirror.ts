/** `make-mirror`: copies keys to another cluster, and keeps copying what changes (etcd client/v3/mirror/syncer.go). */
import { fromBytes, fromText, toBytes, type ByteString, type FlagSet } from '@kv/cli';
import { watchMessages } from '@kv/client/watch-messages';
import type { RawClient } from '@kv/client/raw';
import {
  DeleteRangeRequest,
  PutRequest,
  RangeRequest,
  RequestOp,
  TxnRequest,
  kvService,
  type KeyValue,
} from '@kv/proto/kv';
import { wireErrors } from '@kv/proto/errors';
import { Event_EventType, WatchCreateRequest, type Event } from '@kv/proto/watch';
import type { Configuration } from '../connect/session.js';
import type { CommandContext } from '../context.js';
import { ExitCode, ExitError, badArgs } from '../exit.js';
import { askPassword, type AuthConfig, type ClientConfig } from '../connect/config.js';
import type { Io } from '../io.js';
import { askAnyMember } from './shared/any-member.js';
import { oneArgument, orFail } from './shared/calls.js';
import { OPEN_END, prefixEnd, range, type Range } from './shared/range.js';

const PAGE_KEYS = 1_000n;
/** The limit on concurrent puts during the initial copy, whose order does not matter. */
const PUTS_MAX = 64;
const TOTAL_EVERY_MS = 30_000;

export async function makeMirror(context: CommandContext): Promise<ExitCode> {
  const { args, flags, io } = context;
  const destination = oneArgument(args, 'make-mirror takes one destination argument');
  const auth = destinationAuth(flags, io);
  const configuration = await context.configure();
  const config = destinationConfig(flags, configuration, auth);
  const target = await configuration.connect([destination], {
    ...config,
    endpoints: [destination],
  });
  const source = await configuration.connect(configuration.config.endpoints);
  if (flags.bool('no-dest-prefix') && flags.string('dest-prefix') !== '') {
    throw badArgs(
      '`--dest-prefix` and `--no-dest-prefix` cannot be set at the same time, choose one',
    );
  }
  const mirror = new Mirror(source, target, flags);
  const timer = setInterval(() => {
    io.stdout(`${mirror.total}\n`);
  }, TOTAL_EVERY_MS);
  try {
    return await orFail(mirror.run());
  } finally {
    clearInterval(timer);
  }
}

function destinationAuth(flags: FlagSet, io: Io): AuthConfig | undefined {
  const user = flags.string('dest-user');
  const password = flags.string('dest-password');
  if (user === '') return undefined;
  if (password !== '') return { user, password };
  const colon = user.indexOf(':');
  return colon < 0
    ? { user, password: askPassword(io, 'Destination Password: ') }
    : { user: user.slice(0, colon), password: user.slice(colon + 1) };
}

/** The destination uses the source's limits, but its own credentials and TLS settings. */
function destinationConfig(
  flags: FlagSet,
  { config }: Configuration,
  auth: AuthConfig | undefined,
): ClientConfig {
  return {
    ...config,
    auth,
    token: undefined,
    tls: {
      cert: flags.string('dest-cert'),
      key: flags.string('dest-key'),
      cacert: flags.string('dest-cacert'),
      serverName: '',
      insecureSkipVerify: false,
      insecureTransport: flags.bool('dest-insecure-transport'),
      isOnCommandLine: true,
      flagPrefix: 'dest-',
      allowsPlaintext:
        flags.isSet('dest-insecure-transport') && flags.bool('dest-insecure-transport'),
    },
  };
}

class Mirror {
  readonly #source: RawClient;
  readonly #target: RawClient;
  readonly #prefix: ByteString;
  readonly #startRevision: bigint;
  readonly #operationsMax: number;
  readonly #keepsPrefix: boolean;
  #targetPrefix: ByteString;
  #total = 0;

  constructor(source: RawClient, target: RawClient, flags: FlagSet) {
    this.#source = source;
    this.#target = target;
    this.#prefix = flags.string('prefix');
    this.#startRevision = flags.int('rev') - 1n;
    this.#operationsMax = Number(flags.uint('max-txn-ops'));
    this.#targetPrefix = flags.string('dest-prefix');
    this.#keepsPrefix = !flags.bool('no-dest-prefix') && this.#targetPrefix === '';
  }

  /** The number of operations that were applied at the destination. */
  get total(): number {
    return this.#total;
  }

  /** Runs until it fails. */
  async run(): Promise<never> {
    let revision = this.#startRevision;
    if (revision <= 0n) {
      revision = await this.#currentRevision();
      // As in etcdctl, the source's prefix is kept only after an initial copy, and not with --rev.
      if (this.#keepsPrefix) this.#targetPrefix = this.#prefix;
      await this.#copyAll(revision);
    }
    return this.#follow(revision + 1n);
  }

  #keys(): Range {
    const prefix = this.#prefix;
    return prefix === '' ? range(OPEN_END, OPEN_END) : range(prefix, prefixEnd(prefix));
  }

  async #currentRevision(): Promise<bigint> {
    const key = toBytes(this.#prefix === '' ? 'foo' : this.#prefix);
    const request = RangeRequest.create({ key });
    const answer = await askAnyMember(this.#source, kvService.range, request, {});
    return answer.header?.revision ?? 0n;
  }

  async #copyAll(revision: bigint): Promise<void> {
    const keys = this.#keys();
    for (let key = keys.key; ;) {
      const request = RangeRequest.create({ ...keys, key, revision, limit: PAGE_KEYS });
      const page = await this.#source.call(kvService.range, request, { timeoutMs: Infinity });
      await this.#putAll(page.kvs);
      const last = page.kvs[page.kvs.length - 1];
      if (!page.more || last === undefined) return;
      key = toBytes(`${fromBytes(last.key)}\0`);
    }
  }

  async #putAll(kvs: readonly KeyValue[]): Promise<void> {
    for (let from = 0; from < kvs.length; from += PUTS_MAX) {
      const batch = kvs.slice(from, from + PUTS_MAX);
      await Promise.all(
        batch.map(async (kv) => {
          const request = this.#put(kv);
          await this.#target.call(kvService.put, request, { timeoutMs: Infinity });
          this.#total += 1;
        }),
      );
    }
  }

  async #follow(startRevision: bigint): Promise<never> {
    const request = WatchCreateRequest.create({ ...this.#keys(), startRevision });
    for await (const answer of watchMessages(this.#source, request)) {
      if (answer.compactRevision !== 0n) {
        throw new ExitError(ExitCode.error, wireErrors.compacted.message);
      }
      if (answer.canceled) throw new ExitError(ExitCode.error, fromText(answer.cancelReason));
      await this.#apply(answer.events);
    }
    throw new ExitError(ExitCode.error, 'the watch ended');
  }

  /** Applies the events of each revision in one transaction, unless they exceed the limit on operations. */
  async #apply(events: readonly Event[]): Promise<void> {
    let operations: RequestOp[] = [];
    let revision = 0n;
    for (const { type, kv } of events) {
      if (kv === undefined) continue;
      const isNext = revision !== 0n && kv.modRevision > revision;
      if (isNext || operations.length === this.#operationsMax) {
        await this.#commit(operations);
        operations = [];
      }
      revision = kv.modRevision;
      operations.push(type === Event_EventType.DELETE ? this.#delete(kv) : this.#putOperation(kv));
    }
    if (operations.length > 0) await this.#commit(operations);
  }

  async #commit(success: RequestOp[]): Promise<void> {
    const request = TxnRequest.create({ success });
    await this.#target.call(kvService.txn, request, { timeoutMs: Infinity });
    this.#total += success.length;
  }

  /** Leases are not copied, because they do not exist at the destination. */
  #put({ key, value }: KeyValue): PutRequest {
    return PutRequest.create({ key: this.#targetKey(key), value });
  }

  #putOperation(kv: KeyValue): RequestOp {
    return RequestOp.create({ request: { $case: 'requestPut', value: this.#put(kv) } });
  }

  #delete({ key }: KeyValue): RequestOp {
    const value = DeleteRangeRequest.create({ key: this.#targetKey(key) });
    return RequestOp.create({ request: { $case: 'requestDeleteRange', value } });
  }

  /** With the first occurrence of the prefix replaced. */
  #targetKey(key: Uint8Array): Uint8Array {
    return toBytes(fromBytes(key).replace(this.#prefix, () => this.#targetPrefix));
  }
}
