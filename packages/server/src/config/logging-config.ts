/**
 * Validates the logging flags and builds the configuration of the log. This runs before the other checks, because their
 * problems are reported in the log.
 */
import { quote } from '@kv/base';
import type { LoggingConfig } from '../logging/logging-settings.js';
import type { LogRotation } from '../logging/rotation.js';
import { JOURNAL_OUTPUT } from '../logging/sink.js';
import { parseLogRotation } from './log-rotation.js';
import { invalid } from './report.js';
import type { Problem } from './report.js';
import type { Settings } from './settings.js';

const LEVELS = ['debug', 'info', 'warn', 'error', 'dpanic', 'panic', 'fatal'] as const;

/** The log settings that are used to report problems when the logging flags themselves are invalid or were not read. */
export const FALLBACK_LOGGING: LoggingConfig = {
  level: 'info',
  format: 'json',
  outputs: ['default'],
};

export function loggingConfig(settings: Settings, problems: Problem[]): LoggingConfig {
  const before = problems.length;
  const logger = settings.text('logger');
  if (logger === 'capnslog') problems.push(invalid('--logger=capnslog is removed in v3.5'));
  else if (logger !== 'zap') problems.push(invalid(`unknown logger option ${quote(logger)}`));

  const word = settings.text('log-level');
  // etcd's logger, zap, ignores letter case, treats an empty level as `info`, and accepts `warning` for `warn`.
  const lower = word === '' ? 'info' : word.toLowerCase().replace(/^warning$/, 'warn');
  const level = LEVELS.find((known) => known === lower);
  if (level === undefined) {
    problems.push({ type: 'panic', text: `unrecognized level: ${quote(word)}` });
  }

  const format = settings.text('log-format');
  if (format !== 'json' && format !== 'console') {
    problems.push(invalid(`unknown log format: ${format}, supported values json, console`));
  }
  const outputs = checkOutputs(settings, problems);
  const rotation = checkRotation(settings, outputs, problems);
  if (problems.length > before || level === undefined) return FALLBACK_LOGGING;
  return {
    level,
    format: format === 'console' ? 'console' : 'json',
    outputs,
    ...(rotation === undefined ? {} : { rotation }),
  };
}

function checkOutputs(settings: Settings, problems: Problem[]): readonly string[] {
  const chosen = settings.list('log-outputs');
  const outputs = chosen.length === 0 ? ['default'] : chosen;
  if (outputs.length > 1 && outputs.includes('default')) {
    problems.push(invalid('multi logoutput for "default" is not supported yet'));
  } else if (outputs.length > 1 && outputs.includes(JOURNAL_OUTPUT)) {
    const listed = `[${outputs.map(quote).join(' ')}]`;
    const others = `other '--log-outputs' values (${listed}) are configured with 'default'`;
    const remedy = "override 'default' value with something else";
    problems.push(invalid(`running with systemd/journal but ${others}; ${remedy}`));
  }
  return outputs;
}

const STREAMS: readonly string[] = ['default', 'stderr', 'stdout'];

/**
 * Returns the rotation settings, or undefined if rotation is off or invalid. Only one log file can be rotated; stdout
 * and stderr may be listed with it.
 */
function checkRotation(
  settings: Settings,
  outputs: readonly string[],
  problems: Problem[],
): LogRotation | undefined {
  if (!settings.isOn('enable-log-rotation')) return undefined;
  const files = outputs.filter((output) => !STREAMS.includes(output));
  if (files.length > 1 || (files.length === 0 && outputs.length === 1)) {
    problems.push(
      invalid('--log-outputs requires a single file path when --log-rotate-config-json is defined'),
    );
    return undefined;
  }
  const parsed = parseLogRotation(settings.text('log-rotation-config-json'));
  if ('rotation' in parsed) return parsed.rotation;
  problems.push(invalid(parsed.error));
  return undefined;
}
