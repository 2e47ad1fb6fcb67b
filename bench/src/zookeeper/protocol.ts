/** The few requests of ZooKeeper's client protocol that the benchmark makes. Numbers are big-endian, and a length precedes all bytes. */

const Operation = { create: 1, getData: 4, setData: 5, closeSession: -11 };
const ALL_PERMISSIONS = 31;
const ANY_VERSION = -1;
const SESSION_TIMEOUT_MS = 40_000;

function int(value: number): Buffer {
  const bytes = Buffer.alloc(4);
  bytes.writeInt32BE(value);
  return bytes;
}

function sized(...parts: readonly Uint8Array[]): Buffer {
  const content = Buffer.concat(parts);
  return Buffer.concat([int(content.length), content]);
}

const text = (value: string): Buffer => sized(Buffer.from(value));

/** Responses come in the order of the requests, so all requests can have the same ID. */
const request = (operation: number, ...parts: readonly Uint8Array[]): Buffer =>
  sized(int(1), int(operation), ...parts);

/** The protocol version, the last transaction seen, the timeout, the session, its password, and whether it is read-only. */
export const newSession: Buffer = sized(
  int(0),
  Buffer.alloc(8),
  int(SESSION_TIMEOUT_MS),
  Buffer.alloc(8),
  sized(Buffer.alloc(16)),
  Buffer.of(0),
);

export const closeSession: Buffer = request(Operation.closeSession);

/** Creates a persistent node that every client may use. */
export function create(path: string, data: Uint8Array): Buffer {
  const acl = [int(1), int(ALL_PERMISSIONS), text('world'), text('anyone')];
  return request(Operation.create, text(path), sized(data), ...acl, int(0));
}

export const setData = (path: string, data: Uint8Array): Buffer =>
  request(Operation.setData, text(path), sized(data), int(ANY_VERSION));

export const getData = (path: string): Buffer =>
  request(Operation.getData, text(path), Buffer.of(0));

/** A response begins with the request's ID, a transaction ID of 8 bytes, and an error code. */
export const ERROR_AT = 12;
const BODY_AT = 16;
/** A node's Stat begins with four numbers of 8 bytes. */
const STAT_VERSION_AT = 32;

/** Reads the response to `getData`. The version counts the writes of the node. */
export function readNode(response: Buffer): { readonly data: Buffer; readonly version: number } {
  const end = BODY_AT + 4 + response.readInt32BE(BODY_AT);
  return {
    data: response.subarray(BODY_AT + 4, end),
    version: response.readInt32BE(end + STAT_VERSION_AT),
  };
}
