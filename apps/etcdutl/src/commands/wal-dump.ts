/** `wal dump`: what a log holds, for people who look for the cause of something. */
import { join } from 'node:path';
import { hexOf } from '@kv/base';
import { ExitCode } from '@kv/ctl';
import { fromText } from '@kv/ctl/grammar';
import { InternalRaftRequest, Metadata } from '@kv/proto/internal';
import { logExists } from '@kv/wal';
import { readRemainingLog } from '../remaining-log.js';
import { failure, type UtilityCommand } from '../utility.js';

export const walDump: UtilityCommand = ({ args, flags, io }) => {
  const directory = args[0] ?? '';
  if (!logExists(directory)) throw failure(`there is no log in ${directory}`);
  const snapDir = join(directory, '..', 'snap');
  const { metadata, hardState, snapshot, entries } = readRemainingLog(directory, snapDir);
  const { NodeID: member, ClusterID: cluster } = Metadata.decode(metadata);
  const print = (line: object): void => {
    io.stdout(fromText(`${JSON.stringify(line, jsonValue)}\n`));
  };
  print({
    member: hexOf(member ?? 0n),
    cluster: hexOf(cluster ?? 0n),
    from: snapshot.index,
    ...hardState,
  });
  for (const { index, term, type, data } of entries) {
    print({
      index,
      term,
      type,
      bytes: data.length,
      ...contentOf(type, data, flags.bool('values')),
    });
  }
  return Promise.resolve(ExitCode.success);
};

function contentOf(type: string, data: Uint8Array, withValues: boolean): object {
  if (type !== 'normal' || data.length === 0) return {};
  const request = Object.entries(InternalRaftRequest.decode(data)).filter(
    ([name, value]) => name !== 'header' && typeof value === 'object' && value !== null,
  );
  // Passwords are in there too: only who asks for values gets any.
  return withValues
    ? Object.fromEntries(request)
    : { request: request.map(([name]) => name).join() };
}

/** Identifiers and counters as text, bytes as base64: as etcd's JSON. */
function jsonValue(name: string, value: unknown): unknown {
  if (name === 'password' || name === 'hashedPassword') return undefined;
  if (typeof value === 'bigint') return value.toString();
  return value instanceof Uint8Array ? Buffer.from(value).toString('base64') : value;
}
