/** Starts distributed tracing if `--enable-distributed-tracing` is set. */
import type { Logger } from '@kv/base';
import type { DaemonConfig } from '../config/daemon-config.js';
import { openTracing } from '../tracing/tracing.js';
import type { Tracing } from '../tracing/tracing.js';
import { StartError } from './start-error.js';

export async function tracingPort(
  { tracing: settings }: DaemonConfig,
  logger: Logger,
): Promise<Tracing | undefined> {
  if (settings === undefined) return undefined;
  try {
    const tracing = await openTracing(settings);
    logger.log('info', 'distributed tracing setup enabled', {
      address: settings.address,
      'service-name': settings.serviceName,
    });
    return tracing;
  } catch (error) {
    const { message } = error instanceof Error ? error : new Error(String(error));
    throw new StartError('discovery failed', message, { cause: error });
  }
}
