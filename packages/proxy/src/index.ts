/** The proxies of the daemon: `etcd gateway` and `etcd grpc-proxy`. Loads no member. */
export { runProxy } from './run.js';
export type { RunningProxy } from './ports.js';
