/** The general helpers of a member and of the programs around it. None of them knows about Raft, the store or gRPC. */
export { shareAbortListener, whenAborted } from './abort-callbacks.js';
export { hostNameOf } from './address.js';
export { allocate, bufferOver, finished, textOf, utf8 } from './buffer.js';
export { systemClock } from './clock.js';
export type { Clock, Timer } from './clock.js';
export { appendDigest, DIGEST_BYTES, stripDigest } from './digest.js';
export { causesOf, errorOf } from './errors.js';
export {
  editDistance,
  formatDuration,
  parseBool,
  parsed,
  parseDuration,
  parseInteger,
  quote,
  refused,
  toMs,
} from './go-values.js';
export type { Parsed } from './go-values.js';
export {
  counterFromHalves,
  counterFromInt64,
  hexOf,
  int64FromCounter,
  signedFromHalves,
} from './int64.js';
export { fieldsOf, parseJson, textIn, textsIn } from './json.js';
export { silentLogger } from './logger.js';
export { joinHostPort, listenFailure } from './listen-address.js';
export type { LogFields, Logger, LogLevel, LogValue } from './logger.js';
export { doublingBuckets, noMetrics, SeriesByOutcome } from './metrics.js';
export type { Counter, Gauge, Histogram, Line, Metrics } from './metrics.js';
export { parseTime } from './parse-time.js';
export { PeriodicTask } from './periodic-task.js';
export { systemRandom } from './random.js';
export type { Random } from './random.js';
export { retry, sleep } from './retry.js';
export { humanBytes } from './sizes.js';
export { CLOCK_SETTLE_MS, CLOCK_TOLERANCE_MS, SteadyClock } from './steady-clock.js';
export type { ClockReading } from './steady-clock.js';
export { TaskDeadline } from './task-deadline.js';
export type { OverdueCause, TaskName } from './task-names.js';
export { parseGoUrl } from './go-url.js';
export { isSecure, parseEtcdUrl, parseUrlList } from './url-list.js';
export type { EtcdUrl } from './url-list.js';
