/** Finds out whether an endpoint is a follower (`etcd --follow`), and how current it is. */
import { fromText, type ByteString } from '@kv/cli';
import { KvError } from '@kv/client/raw';
import { followService, type FollowStatusResponse } from '@kv/proto/follow';
import type { Session } from '../connect/session.js';
import { printable, timeText } from '../doctor/judge/text.js';

const GRPC_UNIMPLEMENTED = 12;

/** Returns undefined for etcd, for an older release, and for a member that has never followed. */
export async function askStatus({
  client,
  config,
}: Pick<Session, 'client' | 'config'>): Promise<FollowStatusResponse | undefined> {
  try {
    const settings = { timeoutMs: config.commandTimeoutMs };
    const status = await client.call(followService.status, {}, settings);
    return status.state === 'none' ? undefined : status;
  } catch (error) {
    if (error instanceof KvError && error.grpcCode === GRPC_UNIMPLEMENTED) return undefined;
    throw error;
  }
}

export const revisionIn = ({ header }: FollowStatusResponse): bigint => header?.revision ?? 0n;

/** Makes text that came from a server safe to print. */
export const shown = (text: string): ByteString => fromText(printable(text));

/** A line that says how old the follower's newest state may be. */
export function staleWarning(status: FollowStatusResponse): ByteString {
  const since =
    status.currentMs > 0n ? ` It has all writes up to ${timeText(Number(status.currentMs))}.` : '';
  return `Warning: The follower cannot confirm that it is current, so its newest revision ${revisionIn(status)} may be behind the source.${since}\n`;
}
