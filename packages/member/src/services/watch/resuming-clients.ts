/** Tells the clients that resume a watch on another member from those that would lose it. `tasks/health/DESIGN.md` has the sources. */
import type { Metadata } from '@kv/rpc';

/** The gRPC libraries below etcd's Go client, jetcd, npm's etcd3 and `@kv/client`. An application may put its own name in front. */
const RESUMING_AGENT = /(?:^| )grpc-(?:go|java|node)[-/]/;

/** An unknown library may lose its watch for good, or without an error, whereas etcd would only deliver its events late. */
export function resumesWatch(metadata: Metadata): boolean {
  // A client that requires a leader has asked to be cut off from a member that cannot deliver.
  if (metadata.get('hasleader') === 'true') return true;
  const agent = metadata.get('user-agent') ?? metadata.get('grpcgateway-user-agent');
  // WebSockets and the event streams of `/kv/` have no agent. Their clients see the end, and reconnect.
  return agent === undefined || RESUMING_AGENT.test(agent);
}
