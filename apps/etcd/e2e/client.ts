/** A small etcd client for the process tests. It uses grpc-js, so it is independent of our own gRPC implementation. */
import { Client, Metadata, credentials } from '@grpc/grpc-js';
import type { ClientDuplexStream, ServiceError } from '@grpc/grpc-js';
import {
  AlarmRequest,
  AlarmResponse,
  CompactionRequest,
  CompactionResponse,
  HashKVRequest,
  HashKVResponse,
  MemberAddRequest,
  MemberAddResponse,
  MemberListRequest,
  MemberListResponse,
  MemberPromoteRequest,
  MemberPromoteResponse,
  MemberRemoveRequest,
  MemberRemoveResponse,
  MemberUpdateRequest,
  MemberUpdateResponse,
  MoveLeaderRequest,
  MoveLeaderResponse,
  PutRequest,
  PutResponse,
  RangeRequest,
  RangeResponse,
  StatusRequest,
  StatusResponse,
  WatchRequest,
  WatchResponse,
  codecOf,
} from '@kv/proto';
import type { AlarmMember, Member, MessageType } from '@kv/proto';

const bytes = (text: string): Uint8Array => new TextEncoder().encode(text);
const text = (value: Uint8Array): string => new TextDecoder().decode(value);

function coders<T>(type: MessageType<T>): {
  readonly serialize: (message: T) => Buffer;
  readonly deserialize: (wire: Buffer) => T;
} {
  const codec = codecOf(type);
  return {
    serialize: (message) => Buffer.from(codec.encode(message)),
    deserialize: (wire) => codec.decode(wire),
  };
}

export class TestClient {
  readonly address: string;
  readonly #client: Client;

  /**
   * With `authorities` (CA certificates in PEM), the connection uses TLS, and the server's certificate must be valid
   * for `localhost`.
   */
  constructor(address: string, authorities?: Buffer) {
    this.address = address;
    const how =
      authorities === undefined ? credentials.createInsecure() : credentials.createSsl(authorities);
    this.#client = new Client(address, how, {
      'grpc.use_local_subchannel_pool': 1,
      // Node 26 refuses the address that grpc-js would send as the server's name.
      ...(authorities === undefined ? {} : { 'grpc.ssl_target_name_override': 'localhost' }),
    });
  }

  /** Writes a key, and returns the revision from the response header. */
  async put(key: string, value: string, deadlineMs = 10_000): Promise<bigint> {
    const request = PutRequest.fromPartial({ key: bytes(key), value: bytes(value) });
    const response = await this.#unary('Put', PutRequest, PutResponse, request, 'KV', deadlineMs);
    return response.header?.revision ?? 0n;
  }

  /** Returns the value of a key, or undefined if the key does not exist. */
  async get(key: string): Promise<string | undefined> {
    const request = RangeRequest.fromPartial({ key: bytes(key) });
    const response = await this.#unary('Range', RangeRequest, RangeResponse, request);
    const value = response.kvs[0]?.value;
    return value === undefined ? undefined : text(value);
  }

  /** Returns all keys with this prefix, and their values. */
  async getAll(prefix: string): Promise<ReadonlyMap<string, string>> {
    const rangeEnd = bytes(prefix);
    rangeEnd[rangeEnd.length - 1] = (rangeEnd.at(-1) ?? 0) + 1;
    const request = RangeRequest.fromPartial({ key: bytes(prefix), rangeEnd });
    const { kvs } = await this.#unary('Range', RangeRequest, RangeResponse, request);
    return new Map(kvs.map(({ key, value }) => [text(key), text(value)]));
  }

  /** Compacts the key-value history up to the current revision. */
  async compact(): Promise<void> {
    const { revision } = await this.hash();
    const request = CompactionRequest.fromPartial({ revision });
    await this.#unary('Compact', CompactionRequest, CompactionResponse, request);
  }

  /** Returns the hash of the member's key-value store, and the revision at which it was computed. */
  async hash(): Promise<{ readonly hash: number; readonly revision: bigint }> {
    const response = await this.#unary(
      'HashKV',
      HashKVRequest,
      HashKVResponse,
      HashKVRequest.fromPartial({}),
      'Maintenance',
    );
    return { hash: response.hash, revision: response.header?.revision ?? 0n };
  }

  /** Returns the active alarms that this member knows of. */
  async alarms(): Promise<readonly AlarmMember[]> {
    const called = ['Alarm', AlarmRequest, AlarmResponse] as const;
    const request = AlarmRequest.fromPartial({});
    return (await this.#unary(...called, request, 'Maintenance')).alarms;
  }

  /** Whether this member is the leader. */
  async leads(): Promise<boolean> {
    const request = StatusRequest.fromPartial({});
    const response = await this.#unary(
      'Status',
      StatusRequest,
      StatusResponse,
      request,
      'Maintenance',
    );
    return response.leader !== 0n && response.leader === response.header?.memberId;
  }

  /** Returns the ID of the member that this client is connected to. */
  async self(): Promise<{ readonly id: bigint }> {
    const called = ['Status', StatusRequest, StatusResponse] as const;
    const request = StatusRequest.fromPartial({});
    const { header } = await this.#unary(...called, request, 'Maintenance');
    return { id: header?.memberId ?? 0n };
  }

  /** A watch on one key; resolves when the server has confirmed it. */
  async watch(key: string): Promise<ClientDuplexStream<WatchRequest, WatchResponse>> {
    const stream = this.#client.makeBidiStreamRequest(
      '/etcdserverpb.Watch/Watch',
      coders(WatchRequest).serialize,
      coders(WatchResponse).deserialize,
      new Metadata(),
    );
    stream.on('error', () => undefined);
    const created = new Promise((resolve) => stream.once('data', resolve));
    stream.write(
      WatchRequest.fromPartial({
        requestUnion: { $case: 'createRequest', value: { key: bytes(key) } },
      }),
    );
    await created;
    return stream;
  }

  /** Returns the current members, using a linearizable request. */
  async members(): Promise<readonly Member[]> {
    const request = MemberListRequest.fromPartial({ linearizable: true });
    const called = ['MemberList', MemberListRequest, MemberListResponse] as const;
    return (await this.#unary(...called, request, 'Cluster')).members;
  }

  /** Adds a member, and returns its ID. */
  async addMember(peerUrl: string, isLearner = false): Promise<bigint> {
    const request = MemberAddRequest.fromPartial({ peerURLs: [peerUrl], isLearner });
    const called = ['MemberAdd', MemberAddRequest, MemberAddResponse] as const;
    return (await this.#unary(...called, request, 'Cluster')).member?.ID ?? 0n;
  }

  async promoteMember(ID: bigint): Promise<void> {
    const request = MemberPromoteRequest.fromPartial({ ID });
    const called = ['MemberPromote', MemberPromoteRequest, MemberPromoteResponse] as const;
    await this.#unary(...called, request, 'Cluster');
  }

  async updateMember(ID: bigint, peerUrl: string): Promise<void> {
    const request = MemberUpdateRequest.fromPartial({ ID, peerURLs: [peerUrl] });
    const called = ['MemberUpdate', MemberUpdateRequest, MemberUpdateResponse] as const;
    await this.#unary(...called, request, 'Cluster');
  }

  async removeMember(ID: bigint): Promise<void> {
    const request = MemberRemoveRequest.fromPartial({ ID });
    const called = ['MemberRemove', MemberRemoveRequest, MemberRemoveResponse] as const;
    await this.#unary(...called, request, 'Cluster');
  }

  async moveLeader(targetID: bigint): Promise<void> {
    const request = MoveLeaderRequest.fromPartial({ targetID });
    const called = ['MoveLeader', MoveLeaderRequest, MoveLeaderResponse] as const;
    await this.#unary(...called, request, 'Maintenance');
  }

  close(): void {
    this.#client.close();
  }

  #unary<Q, R>(
    method: string,
    requestType: MessageType<Q>,
    responseType: MessageType<R>,
    request: Q,
    service = 'KV',
    deadlineMs = 10_000,
  ): Promise<R> {
    return new Promise((resolve, reject) => {
      this.#client.makeUnaryRequest(
        `/etcdserverpb.${service}/${method}`,
        coders(requestType).serialize,
        coders(responseType).deserialize,
        request,
        new Metadata(),
        { deadline: Date.now() + deadlineMs },
        (error: ServiceError | null, response?: R) => {
          if (error !== null || response === undefined) reject(error ?? new Error('no response'));
          else resolve(response);
        },
      );
    });
  }
}
