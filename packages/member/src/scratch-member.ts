/** A throwaway single-member cluster whose WAL and database are in memory. It runs the same code as a real member. */
import type { Metrics } from '@kv/base';
import { SqliteBackend } from '@kv/mvcc';
import { volatileFileSystem } from '@kv/wal/internal';
import { Member } from './member.js';
import { defaultMemberConfig } from './ports/member-config.js';

const SEGMENT_BYTES = 1024 * 1024;

/**
 * Opens a member that is meant to serve a few thousand requests. It uses neither disk nor network, and logs nothing.
 */
export function openScratchMember(metrics: Metrics): Promise<Member> {
  return Member.open(defaultMemberConfig, {
    metrics,
    fileSystem: volatileFileSystem(),
    walSegmentBytes: SEGMENT_BYTES,
    openBackend: () => SqliteBackend.inMemory(),
  });
}
