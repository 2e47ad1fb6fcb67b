/** Parses `--auth-token`, and reports a mistake with the log line that etcd writes for it. */
import { AuthTokenError } from '../auth/auth-token-error.js';
import { parseTokenOptions, type TokenOptions } from '../auth/token-options.js';
import type { Problem } from './report.js';
import type { Settings } from './settings.js';

/** Checks only the syntax. The daemon reads the key files later, when the log is open. */
export function tokenOptions(settings: Settings, problems: Problem[]): TokenOptions {
  try {
    return parseTokenOptions(settings.text('auth-token'));
  } catch (error) {
    if (!(error instanceof AuthTokenError)) throw error;
    const fields = { error: error.message, hint: error.hint };
    problems.push({ type: 'fatal', message: 'discovery failed', fields });
    return { type: 'none' };
  }
}
