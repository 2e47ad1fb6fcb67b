/** Writes the log messages that tell operators when a feature is turned on, disabled or allowed again. */
import type { Logger } from '@kv/base';
import type { FeatureSet } from '@kv/mvcc/internal';
import type { SwitchableFeature } from '../../requests/features.js';

export function logFeatureChange(
  logger: Logger,
  before: FeatureSet | undefined,
  after: FeatureSet,
): void {
  const log = (message: string, names: readonly string[], except: readonly string[] = []): void => {
    for (const feature of names) {
      if (!except.includes(feature)) logger.log('info', message, { feature });
    }
  };
  log('disabled a feature', after.disabled, before?.disabled);
  log('allowed a feature again', before?.disabled ?? [], after.disabled);
  if (before === undefined) return;
  log('turned a feature on', after.enabled, before.enabled);
  if (before.purgeIndex > 0 && after.purgeIndex === 0) {
    log('no log holds entries of a disabled feature any more', after.disabled);
  }
}

export function logIgnoredFlag(logger: Logger, { name, flag }: SwitchableFeature): void {
  logger.log('warn', 'a flag is ignored because its feature is disabled', {
    flag,
    feature: name,
    hint: `remove the flag, or run \`kvctl feature enable ${name}\``,
  });
}
