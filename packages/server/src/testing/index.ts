/**
 * `@kv/server/testing`: re-exports the test helpers of `@kv/member/testing` under the name by which they were released.
 */
export {
  FakeClock,
  FakeStreamCall,
  FakeUnaryCall,
  metadataOf,
  MemoryMember,
  seededRandom,
  TestStream,
  MemoryCluster,
  MemoryNetwork,
} from '@kv/member/testing';
export type { CallEnd, MemoryMemberOptions, PowerCut } from '@kv/member/testing';
