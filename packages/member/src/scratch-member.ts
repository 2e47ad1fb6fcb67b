/** A member that is thrown away: alone in its cluster, with log and database in memory. It runs the same code as one that counts. */
import { SqliteBackend } from '@kv/mvcc';
import { volatileFileSystem } from '@kv/wal';
import { Member } from './member.js';
import { defaultMemberConfig } from './ports/member-config.js';
import type { Metrics } from './ports/metrics.js';

const SEGMENT_BYTES = 1024 * 1024;

/** For a few thousand requests. It touches neither disk nor network, and logs nothing. */
export function openScratchMember(metrics: Metrics): Promise<Member> {
  return Member.open(defaultMemberConfig, {
    metrics,
    fileSystem: volatileFileSystem(),
    walSegmentBytes: SEGMENT_BYTES,
    openBackend: () => SqliteBackend.inMemory(),
  });
}
