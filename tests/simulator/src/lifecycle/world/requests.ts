/** The client of the simulation: it sends the model's writes to a member, and reads a member's contents, through the member's services. */
import type { Member } from '@kv/member';
import { bytes, FakeUnaryCall } from '@kv/member/testing';
import {
  authService,
  kvService,
  leaseService,
  maintenanceService,
  type KeyValue,
  type UnaryMethod,
} from '@kv/proto';
import { quotasService } from '@kv/proto/quotas';
import type { Contents, Pair, Write } from '../model/state.js';

/** No lease expires while a seed runs. */
const LEASE_SECONDS = 1_000_000n;

export interface Request<Response = unknown> {
  /** Bytes by which the log entry of this request is recognized. */
  readonly mark: Buffer;
  send(member: Member): Promise<Response>;
}

function request<Fields, Response>(
  method: UnaryMethod<Fields, Response>,
  fields: Partial<Fields>,
): Request<Response> {
  const defaults = method.request.decode(new Uint8Array(0));
  const encoded = method.request.encode({ ...defaults, ...fields });
  return {
    mark: Buffer.from([encoded.length, ...encoded]),
    async send({ services }) {
      const found = services.find(({ name }) => name === method.service)?.methods[method.name];
      if (found?.type !== 'unary') throw new Error(`the member has no method ${method.name}`);
      const call = new FakeUnaryCall(encoded);
      found.handler(call);
      await call.done();
      if (call.end?.type === 'failed') throw call.end.error;
      return method.response.decode(call.response ?? new Uint8Array(0));
    },
  };
}

export function requestFor(write: Write): Request {
  switch (write.type) {
    case 'put': {
      const { key, value, lease } = write;
      return request(kvService.put, { key: bytes(key), value: bytes(value), lease: BigInt(lease) });
    }
    case 'delete':
      return request(kvService.deleteRange, { key: bytes(write.key) });
    case 'grant':
      return request(leaseService.leaseGrant, { ID: BigInt(write.lease), TTL: LEASE_SECONDS });
    case 'revoke':
      return request(leaseService.leaseRevoke, { ID: BigInt(write.lease) });
    case 'add-user': {
      // The member rewrites this request before it proposes it, because of the password.
      const adding = request(authService.userAdd, {
        name: write.user,
        options: { noPassword: true },
      });
      return { ...adding, mark: Buffer.from(write.user) };
    }
    case 'delete-user':
      return request(authService.userDelete, { name: write.user });
    // The entries of quotas hold JSON.
    case 'set-quota': {
      const { prefix, keysMax } = write;
      const setting = request(quotasService.set, {
        prefix: bytes(prefix),
        maxKeys: BigInt(keysMax),
      });
      return { ...setting, mark: Buffer.from(`"${prefix}","limits"`) };
    }
    case 'delete-quota': {
      const deleting = request(quotasService.delete, { prefix: bytes(write.prefix) });
      return { ...deleting, mark: Buffer.from(`"${write.prefix}"`) };
    }
    case 'compact':
      return request(kvService.compact, { revision: BigInt(write.revision) });
  }
}

/** Whether a new quota has yet to be counted. */
export async function isCounting(member: Member): Promise<boolean> {
  const { quotas } = await request(quotasService.list, {}).send(member);
  return quotas.some(({ counting }) => counting);
}

/** The first read is linearizable, so a member that is cut off from its cluster does not answer. */
export async function readContents(member: Member): Promise<Contents> {
  const all = { key: bytes('\0'), rangeEnd: bytes('\0') };
  const newest = await request(kvService.range, all).send(member);
  const hash = await request(maintenanceService.hashKV, {}).send(member);
  const compactRevision = Math.max(Number(hash.compactRevision), 0);
  const old = { ...all, revision: BigInt(Math.max(compactRevision, 1)), serializable: true };
  const oldest = await request(kvService.range, old).send(member);
  const { leases } = await request(leaseService.leaseLeases, {}).send(member);
  const { users } = await request(authService.userList, {}).send(member);
  const { quotas } = await request(quotasService.list, { serializable: true }).send(member);
  return {
    revision: Number(newest.header?.revision),
    compactRevision,
    newest: newest.kvs.map(pairOf),
    oldest: oldest.kvs.map(pairOf),
    leases: leases.map(({ ID }) => Number(ID)),
    users,
    quotas: quotas.map(({ prefix, maxKeys, usedKeys, usedBytes }) => ({
      prefix: Buffer.from(prefix).toString(),
      keysMax: Number(maxKeys),
      keys: Number(usedKeys),
      bytes: Number(usedBytes),
    })),
  };
}

function pairOf({ key, value, createRevision, modRevision, version, lease }: KeyValue): Pair {
  return {
    key: Buffer.from(key).toString(),
    value: Buffer.from(value).toString(),
    createRevision: Number(createRevision),
    modRevision: Number(modRevision),
    version: Number(version),
    lease: Number(lease),
  };
}
