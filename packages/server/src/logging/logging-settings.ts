/** The logging configuration that results from `--log-level`, `--log-format` and `--log-outputs`. */
import type { LogRotation } from './rotation.js';

export interface LoggingConfig {
  readonly level: 'debug' | 'info' | 'warn' | 'error' | 'dpanic' | 'panic' | 'fatal';
  readonly format: 'json' | 'console';
  /**
   * Where the log is written. Each entry is `default`, `stderr`, `stdout`, `systemd/journal`, or the path of a file.
   */
  readonly outputs: readonly string[];
  /** How the log file among the outputs is rotated. If absent, the file grows without limit. */
  readonly rotation?: LogRotation;
}
