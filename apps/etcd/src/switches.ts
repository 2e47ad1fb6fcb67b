/** The variables that turn a part of the daemon off. */
import type { Logger } from '@kv/server';

const SWITCHES = ['KV_BUNDLE', 'KV_V8_TUNING', 'KV_WARM_UP'];

/** An operator who sets one to `false` to rule out a cause would otherwise draw the wrong conclusion. */
export function warnOfIgnoredSwitches(env: NodeJS.ProcessEnv, logger: Logger): void {
  for (const name of SWITCHES) {
    const value = env[name] ?? '';
    if (['', 'on', 'off'].includes(value)) continue;
    logger.log('warn', 'ignored an environment variable whose value is neither "on" nor "off"', {
      'environment-variable': `${name}=${value}`,
    });
  }
}
