/**
 * Internal entry point. The entry point for programs that listen like a member but run none, such as the proxy: listeners, TLS, logging and
 * metrics. Importing it does not load the member's code.
 */
export { Listener } from './transport/listener.js';
export { bindingsOf, listenOn } from './transport/bindings.js';
export { autoCertificate } from './tls/auto-tls.js';
export { TlsError } from './tls/tls-error.js';
export { judgeCiphers } from './tls/tls-settings.js';
export type { TlsSettings } from './tls/tls-settings.js';
export { grpcMetrics } from './http/grpc-metrics.js';
export type { HttpHandler, HttpReply } from './http/exchange.js';
export { PrometheusMetrics } from './http/prometheus.js';
export { openLogger } from './logging/json-logger.js';
export { openClientBudget } from './transport/client-budget.js';
