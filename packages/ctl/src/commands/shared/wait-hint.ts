/** Tells a user at a terminal which key `lock` or `elect` is waiting for. */
import { fromBytes, quote, type ByteString } from '@kv/cli';
import type { RawClient } from '@kv/client/raw';
import type { KeyValue } from '@kv/proto/kv';
import type { Io } from '../../io.js';
import { firstPlace, queuePrefix, type Place } from './queue.js';

/** Returns the listener for `waitForTurn`, or undefined if standard error is no terminal, because cron would mail the hint. */
export function waitHint(
  io: Io,
  client: RawClient,
  name: ByteString,
  place: Place,
  signal: AbortSignal,
): ((before: KeyValue) => Promise<void>) | undefined {
  if (!io.drawsProgress) return undefined;
  const said = new Set<ByteString>();
  return async (before) => {
    // The key directly ahead may be that of another waiter, and then the oldest key is the cause.
    const { kvs } = await firstPlace(client, name, signal);
    for (const kv of [...kvs, before]) {
      const hint = hintOf(queuePrefix(name), kv);
      if (kv.createRevision >= place.createRevision || said.has(hint)) continue;
      said.add(hint);
      io.stderr(hint);
    }
  };
}

function hintOf(prefix: ByteString, { key: bytes, lease }: KeyValue): ByteString {
  const key = fromBytes(bytes);
  const waiting = `Waiting until the key ${quote(key)} is deleted.`;
  const id = key.slice(prefix.length).replace(/(?<=.)-\d+$/, '');
  const spellings = [lease, BigInt.asUintN(64, lease)].map((each) => each.toString(16));
  if (lease !== 0n && spellings.includes(id))
    return `${waiting} It belongs to an earlier caller.\n`;
  const expiry = lease === 0n ? ' It has no lease, so it never expires.' : '';
  return `${waiting} It is not a caller's key, but every older key below ${quote(prefix)} blocks this name.${expiry}\n`;
}
