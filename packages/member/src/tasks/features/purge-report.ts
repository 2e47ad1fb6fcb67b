/**
 * The request by which a member asks another up to which index it has discarded its Raft log after a feature was
 * disabled: `GET /kv/log-purge` on the peer port. etcd does not have this path.
 */
import type { MemberId } from '../../ports/ids.js';
import type { PeerTransport } from '../../ports/peer-transport.js';

export const PURGE_PATH = '/kv/log-purge';

const TIMEOUT_MS = 1000;
const NO_BODY: Uint8Array = new Uint8Array(0);

export interface PurgeReport {
  /** The member can neither replay nor send any entry up to and including this index. */
  readonly cutIndex: number;
  /** Whether the member is delaying the purge because its continuous backup still needs the log entries. */
  readonly waitsForBackup: boolean;
  /** Whether the member has finished its part of the log purge, and has made the result durable in its store. */
  readonly isSettled: boolean;
}

/**
 * The report that is assumed for an etcd member. etcd would have exited at any log entry of our own features, so its
 * log has none to purge.
 */
const REPORT_OF_ETCD: PurgeReport = { cutIndex: Infinity, waitsForBackup: false, isSettled: true };

/** Asks a member for its report. Returns undefined if it does not send a valid one. Never rejects. */
export async function askPurgeReport(
  peers: Pick<PeerTransport, 'call' | 'takesDatabases'>,
  id: MemberId,
): Promise<PurgeReport | undefined> {
  if (peers.takesDatabases?.(id) === true) return REPORT_OF_ETCD;
  try {
    const { status, body } = await peers.call(id, {
      method: 'GET',
      path: PURGE_PATH,
      body: NO_BODY,
      timeoutMs: TIMEOUT_MS,
      isBackground: true,
    });
    return status === 200 ? reportIn(body.toString('utf8')) : undefined;
  } catch {
    // The caller lists this member as not finished, and asks again later.
    return undefined;
  }
}

function reportIn(json: string): PurgeReport | undefined {
  const parsed: unknown = JSON.parse(json);
  if (typeof parsed !== 'object' || parsed === null) return undefined;
  const { cutIndex, waitsForBackup, isSettled }: Readonly<Record<string, unknown>> = { ...parsed };
  if (typeof cutIndex !== 'number') return undefined;
  return { cutIndex, waitsForBackup: waitsForBackup === true, isSettled: isSettled === true };
}
