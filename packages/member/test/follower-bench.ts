/** A source of one member and its follower, both in memory and on one simulated clock. */
import { errorOf, sleep, type LogFields } from '@kv/base';
import type { MemoryBackend } from '@kv/mvcc/testing';
import { authService, type MethodDescriptor, type UnaryMethod } from '@kv/proto';
import { findWireErrorKey } from '@kv/proto/errors';
import { followService, type FollowStatusResponse } from '@kv/proto/follow';
import type { FaultyDisk } from '@kv/wal/testing';
import type { FollowDriver } from '../src/context/follower-link.js';
import { Follower, FollowError, SourceMembers, stageNewStore } from '../src/follow/index.js';
import type { Feed, FollowSettings, Source, SourceEndpoint } from '../src/follow/index.js';
import { Member } from '../src/member.js';
import { defaultMemberConfig, type MemberConfig } from '../src/ports/member-config.js';
import { FakeStreamCall, FakeUnaryCall, metadataOf } from '../src/testing/fake-calls.js';
import { MemoryFollowerFiles } from '../src/testing/memory-follower-files.js';
import { MemoryMember, seededRandom } from '../src/testing/memory-member.js';
import { taskMetrics } from '../src/testing/overdue-tasks.js';
import { plainPasswords } from '../src/testing/plain-passwords.js';
import { processOn, type FakeClock } from '../src/testing/time/fake-clock.js';
import type { ProcessClock } from '../src/testing/time/process-clock.js';

const SEGMENT_BYTES = 64 * 1024;
/** Few heartbeats keep long periods of simulated time cheap. */
const SLOW = { heartbeatIntervalMs: 1000, electionTimeoutMs: 5000 };

const methodOf = (member: Member, { service, name }: Pick<MethodDescriptor, 'service' | 'name'>) =>
  member.services.find((each) => each.name === service)?.methods[name];

/** Passes each message on as soon as it is written. */
class Pipe extends FakeStreamCall {
  wake: () => void = () => undefined;

  override write(message: Uint8Array): boolean {
    this.wake();
    return super.write(Buffer.from(message));
  }

  override end(): void {
    this.wake();
    super.end();
  }

  override fail(error: Parameters<FakeStreamCall['fail']>[0]): void {
    this.wake();
    super.fail(error);
  }
}

export class FollowerBench {
  source: MemoryMember;
  readonly clock: FakeClock;
  readonly files = new MemoryFollowerFiles(seededRandom(1), SEGMENT_BYTES);
  /** The requests that the follower has sent, by the name of the method. */
  readonly requests: { readonly name: string; readonly request: unknown }[] = [];
  readonly logged: { readonly message: string; readonly fields: LogFields | undefined }[] = [];
  readonly metrics = taskMetrics();
  /** The metadata of the follower's requests. */
  login: Record<string, string> = {};
  /** Changes the responses of the source, at the endpoint with this number. */
  rewrite: (name: string, response: object, endpoint: number) => object = (_, response) => response;
  /** While it is set, the watch holds its messages back, and snapshots send nothing. */
  isSlow = false;
  /** The rate at which a watch delivers its responses. */
  watchBytesPerSecond = Infinity;
  config: MemberConfig = {
    ...defaultMemberConfig,
    ...SLOW,
    dataDir: '/data',
    revisionTimesIntervalMs: 1000,
  };
  readonly #settings: FollowSettings;
  readonly #port: Source;
  readonly #pipes = new Set<Pipe>();
  #isCut = false;
  #files: { readonly disk: FaultyDisk; memory: MemoryBackend } | undefined;
  #process: ProcessClock | undefined;
  #member: Member | undefined;

  private constructor(source: MemoryMember, settings: Partial<FollowSettings>, endpoints: number) {
    this.source = source;
    this.clock = source.clock;
    const hourMs = 3_600_000;
    const usual = {
      historyMs: hourMs,
      historyBytes: 0,
      checkIntervalMs: 1000,
      hashIntervalMs: hourMs,
    };
    this.#settings = { ...usual, bufferBytes: 1 << 26, ...settings };
    this.#port = {
      endpoints: Array.from({ length: endpoints }, (_, n) => this.#endpoint(n)),
      answers: () => Promise.resolve(!this.#isCut),
      close: () => undefined,
    };
  }

  /** Opens the source. The follower starts with `follow`. */
  static async open(settings: Partial<FollowSettings> = {}, endpoints = 1): Promise<FollowerBench> {
    return new FollowerBench(await FollowerBench.openSource(), settings, endpoints);
  }

  static async openSource(
    clock?: FakeClock,
    initialClusterToken = 'source',
  ): Promise<MemoryMember> {
    return MemoryMember.open({ config: { ...SLOW, initialClusterToken }, ...(clock && { clock }) });
  }

  get member(): Member {
    if (this.#member === undefined) throw new Error('the follower does not run');
    return this.#member;
  }

  get context(): ReturnType<Member['context']> {
    return this.member.context();
  }

  get driver(): FollowDriver {
    return this.context.follower.driver as FollowDriver;
  }

  /** Resolves or rejects as `promise` does, while simulated time passes. */
  async outcome<T>(promise: Promise<T>): Promise<T> {
    const state = { isOver: false };
    const over = promise.finally(() => (state.isOver = true));
    over.catch(() => undefined);
    await this.clock.settle();
    for (let n = 0; n < 100 && !state.isOver; n++) await this.clock.advance(500);
    if (!state.isOver) throw new Error('the operation does not end');
    return over;
  }

  /** Starts the follower, from a snapshot if it has no store yet. */
  async follow(): Promise<void> {
    const clock = (this.#process = processOn(this.clock, 'follower'));
    let feed: Feed | undefined;
    if (this.#files === undefined) {
      const { config, files } = this;
      const members = new SourceMembers(this.#port, undefined);
      const { signal } = new AbortController();
      const parts = { config, files, members, clock, signal, logger: this.#logger };
      feed = await this.outcome(
        stageNewStore({ ...parts, settings: this.#settings, random: seededRandom(2) }),
      );
      this.#files = files.staged;
    }
    await this.#load(clock, feed);
    await this.clock.advance(0);
  }

  /** Cuts the follower's power. It loses all that it has not synced. */
  crash(): void {
    this.#process?.actor.end();
    this.#files?.disk.reboot('none');
    if (this.#files !== undefined) this.#files.memory = this.#files.memory.crash(0);
    this.#member?.close().catch(() => undefined);
    this.#member = undefined;
  }

  /** Breaks or restores the connections to the source. */
  cut(isCut: boolean): void {
    this.#isCut = isCut;
    this.release();
  }

  /** Delivers what `isSlow` has held back. */
  release(): void {
    this.isSlow = false;
    for (const pipe of this.#pipes) pipe.wake();
  }

  call<Q, R>(
    method: UnaryMethod<Q, R>,
    request: Q,
    metadata: Record<string, string> = {},
  ): Promise<R> {
    return this.outcome(unary(this.member, method, request, metadata));
  }

  status(metadata: Record<string, string> = {}): Promise<FollowStatusResponse> {
    return this.call(followService.status, {}, metadata);
  }

  async tokenOf(name: string, password: string): Promise<Record<string, string>> {
    return { token: (await this.call(authService.authenticate, { name, password })).token };
  }

  stream<Q>(
    method: MethodDescriptor<Q>,
    request: Q,
    metadata: Record<string, string> = {},
  ): FakeStreamCall {
    const call = new FakeStreamCall(metadataOf(metadata));
    const found = methodOf(this.member, method);
    if (found?.type === 'stream') found.handler(call);
    call.send(method.request.encode(request));
    return call;
  }

  readonly #logger = {
    enabled: () => true,
    log: (_: string, message: string, fields?: LogFields): void => {
      this.logged.push({ message, fields });
    },
  };

  async #load(clock: ProcessClock, feed: Feed | undefined): Promise<void> {
    const files = this.#files;
    if (files === undefined) throw new Error('no store was staged');
    const member = await Member.load(this.config, {
      clock,
      logger: this.#logger,
      metrics: this.metrics,
      random: seededRandom(3 + this.files.snapshots),
      fileSystem: files.disk,
      walSegmentBytes: SEGMENT_BYTES,
      openBackend: () => files.memory,
      passwords: plainPasswords,
    });
    const replaceStore = (next: Feed): void => {
      this.#files = this.files.staged;
      void member.close().then(() => this.#load(clock, next));
    };
    const settings = this.#settings;
    Follower.attach(member, {
      source: this.#port,
      files: this.files,
      settings,
      feed,
      replaceStore,
    });
    await member.start();
    this.#member = member;
  }

  #endpoint(number: number): SourceEndpoint {
    const url = `http://source-${number}:2379`;
    const failure = (cause: unknown): FollowError => {
      const { message } = errorOf(cause);
      const key = findWireErrorKey(message);
      const isRefused = key === 'userEmpty' || key === 'permissionDenied';
      return new FollowError(isRefused ? 'credentials' : 'unavailable', `${url}: ${message}`, {
        key,
      });
    };
    const call = async <Q, R>(method: UnaryMethod<Q, R>, request: Q): Promise<R> => {
      this.requests.push({ name: method.name, request });
      if (this.#isCut) throw failure('connection refused');
      const response = await unary(this.source.member, method, request, this.login).catch(
        (cause: unknown) => {
          throw failure(cause);
        },
      );
      return this.rewrite(method.name, response as object, number) as R;
    };
    const hasToken = (): boolean => 'token' in this.login;
    return {
      url,
      get isLoggedIn() {
        return hasToken();
      },
      call,
      stream: (method, request, signal) => this.#read(method, request, signal, failure),
      streamParts: (method, request, signal) =>
        this.#inParts(this.#read(method, request, signal, failure)),
    };
  }

  async *#inParts(messages: AsyncIterable<Uint8Array>): AsyncGenerator<Uint8Array> {
    for await (let rest of messages) {
      while (rest.length > this.watchBytesPerSecond) {
        const part = rest.subarray(0, this.watchBytesPerSecond);
        rest = rest.subarray(part.length);
        yield part;
        await sleep(this.clock, 1000);
        if (this.#isCut) throw new FollowError('unavailable', 'connection lost');
      }
      yield* [rest, new Uint8Array(0)];
    }
  }

  async *#read<Q>(
    method: MethodDescriptor<Q>,
    request: Q,
    signal: AbortSignal,
    failure: (cause: unknown) => Error,
  ): AsyncGenerator<Uint8Array> {
    this.requests.push({ name: method.name, request });
    const pipe = new Pipe(metadataOf(this.login));
    const found = methodOf(this.source.member, method);
    if (found?.type === 'stream') found.handler(pipe);
    pipe.send(method.request.encode(request));
    this.#pipes.add(pipe);
    signal.addEventListener('abort', () => {
      pipe.wake();
    });
    try {
      for (;;) {
        if (this.#isCut || signal.aborted) throw failure('connection lost');
        if (!this.isSlow && pipe.received.length > 0) yield* pipe.take();
        else if (!this.isSlow && pipe.finished?.type === 'ok') return;
        else if (pipe.finished?.type === 'failed') throw failure(pipe.finished.error);
        else await new Promise<void>((resolve) => (pipe.wake = resolve));
      }
    } finally {
      this.#pipes.delete(pipe);
      pipe.cancel();
    }
  }
}

async function unary<Q, R>(
  member: Member,
  method: UnaryMethod<Q, R>,
  request: Q,
  metadata: Record<string, string>,
): Promise<R> {
  const call = new FakeUnaryCall(method.request.encode(request), metadataOf(metadata));
  const found = methodOf(member, method);
  if (found?.type === 'unary') found.handler(call);
  await call.done();
  if (call.end?.type === 'failed') throw call.end.error;
  return method.response.decode(call.response ?? new Uint8Array(0));
}
