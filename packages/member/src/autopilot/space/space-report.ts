/** The request by which the leader asks a member how full it is: `GET /kv/space` on the peer port. etcd and release 0.2.0 lack it. */
import type { MemberId } from '../../ports/ids.js';
import type { PeerTransport } from '../../ports/peer-transport.js';
import type { Quota } from '../../state/quota.js';

export const SPACE_PATH = '/kv/space';

const TIMEOUT_MS = 1000;

/** Each figure is a part of the level at which the member refuses writes. */
export type SpaceReport = Pick<Quota, 'diskPart' | 'memoryPart'>;

export function spaceReport({ diskPart, memoryPart }: SpaceReport): SpaceReport {
  return { diskPart, memoryPart };
}

/** Returns undefined if the member does not send a valid report. Never rejects. */
export async function askSpaceReport(
  peers: Pick<PeerTransport, 'call'>,
  id: MemberId,
): Promise<SpaceReport | undefined> {
  try {
    const body = new Uint8Array(0);
    const request = { method: 'GET', path: SPACE_PATH, body, timeoutMs: TIMEOUT_MS } as const;
    const response = await peers.call(id, { ...request, isBackground: true });
    if (response.status !== 200) return undefined;
    const parsed = JSON.parse(response.body.toString('utf8')) as Record<string, unknown>;
    const { diskPart, memoryPart } = parsed;
    if (typeof diskPart !== 'number' || typeof memoryPart !== 'number') return undefined;
    return { diskPart, memoryPart };
  } catch {
    // The caller names this member in its log, and asks again later.
    return undefined;
  }
}
