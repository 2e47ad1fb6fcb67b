/**
 * The entry point of `@kv/server`: the member itself, its configuration, and the listeners, transports and loggers that
 * connect it to the outside.
 */

// For programs that run a member.
export { Member } from '@kv/member';
export type { MemberHandle, MemberPorts, MemberView, Witness } from '@kv/member';
export type { AutoCompaction, InitialMember, MemberConfig } from '@kv/member';
export { MemberError } from '@kv/member';
export type { MemberErrorCode } from '@kv/member';

// The ports (interfaces) for programs that supply their own clock, logger or network.
export { systemClock } from '@kv/base';
export type { Clock, Timer } from '@kv/base';
export { silentLogger } from '@kv/base';
export type { LogFields, Logger, LogLevel, LogValue } from '@kv/base';
export type { Counter, Gauge, Histogram, Metrics } from '@kv/base';
export { HttpTransport } from './peers/http-transport.js';
export type { HttpTransportPorts } from './peers/http-transport.js';
export { clusterRoutes } from './peers/cluster-routes.js';
export type { PeerApi } from '@kv/member';
export { PeerError } from '@kv/member';
export type { PeerErrorCode } from '@kv/member';
export type {
  LocalMember,
  PeerAnswer,
  PeerReceiver,
  PeerRequest,
  PeerTransport,
  SnapshotImage,
} from '@kv/member';
export type { BootstrapNetwork, LookupAnswer } from '@kv/member';
export type { Discovery } from './discovery/discover.js';
export type { TokenDiscovery } from './discovery/discovery-client.js';
export type { DiscoveryTls } from './discovery/discovery-credentials.js';
export type { SrvDiscovery } from './discovery/srv-discovery.js';
export type { JoinSettings } from './join/credentials.js';
export type { PasswordHasher, SignedTokens, TokenClaims, VerifiedClaims } from '@kv/member';
export type { Random } from '@kv/base';
export type { Alarm, AlarmType } from '@kv/member';

// The building blocks of the daemon process around a member.
export { parseConfig } from './config/parse-config.js';
export type { ReadFile } from './config/parse-config.js';
export type { DaemonConfig, ParsedConfig } from './config/daemon-config.js';
export type { LoggingConfig } from './logging/logging-settings.js';
export type { Note, Problem } from './config/report.js';
export type { EtcdUrl } from '@kv/base';
export type { TracingSettings } from './tracing/tracing.js';
export type { BackupConfig } from './config/backup.js';
export type { BackupSettings } from '@kv/backup';
export { openLogger } from './logging/json-logger.js';
export type {
  AuditedKey,
  AuditedKeys,
  AuditLog,
  AuditRecord,
  MemoryGauge,
  MemoryUse,
} from '@kv/member';
export { bcryptHasher } from './auth/password-hasher.js';
export type { JwtOptions, SigningMethod, TokenOptions } from './auth/token-options.js';
export { Listener } from './transport/listener.js';
export type { ListenerOptions, ListenerServices } from './transport/listener.js';
export { TlsError } from './tls/tls-error.js';
export type { TlsErrorCode } from './tls/tls-error.js';
export { ConnectingTls } from './tls/connecting-tls.js';
export type { ConnectingTlsOptions } from './tls/connecting-tls.js';
export type { AutoTls, TlsSettings } from './tls/tls-settings.js';
export { clientCalls, clientTransport } from './transport/client-transport.js';
export { PrometheusMetrics } from './http/prometheus.js';
export { grpcMetrics } from './http/grpc-metrics.js';
export { peerRoutes } from './http/peer-routes.js';
export { memberHandlers } from './handlers.js';
export type { MemberHandlers, MemberHandlersOptions } from './handlers.js';
export type { HttpHandler, HttpReply, HttpRequest } from './http/exchange.js';
