/** Reads the URLs that the members advertise. */
import { clusterService } from '@kv/proto/cluster';
import type { Session } from './session.js';

export interface Addresses {
  readonly clientURLs: readonly string[];
  readonly peerURLs: readonly string[];
}

/** By the member's ID in hexadecimal. The serving member responds from its own copy, so this needs no quorum. */
export async function readAddresses(
  { client }: Session,
  signal: AbortSignal,
): Promise<ReadonlyMap<string, Addresses>> {
  const request = { linearizable: false };
  const { members } = await client.raw.call(clusterService.memberList, request, { signal });
  return new Map(members.map((member) => [member.ID.toString(16), member]));
}
