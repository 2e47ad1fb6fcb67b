/** Raises the data format of a store in the open batch. */
import { invariant } from '@kv/wire';
import { MvccError } from '../errors.js';
import { revisionTimesFormat } from '../formats/formats.js';
import type { StoreCore } from '../core/store-core.js';
import { Digest } from '../state/store-state.js';

/** Implements `MvccStore.raiseFormat`, which documents the rules. */
export function raiseFormat(core: StoreCore, to: number): void {
  core.guard();
  invariant(core.inTransaction && !core.inRequest, 'the format rises between requests of a batch');
  const { format, newestFormat } = core;
  invariant(Number.isSafeInteger(to) && to >= format, 'a data format never falls', { to, format });
  if (to === format) return;
  if (to > newestFormat) {
    throw new MvccError(
      'newer-schema',
      `${core.backend.name}: the log raises its data format to ${to}, and this release knows formats up to ${newestFormat}. ` +
        'Start the release that the other members run',
    );
  }
  try {
    core.backend.formats?.raise(to);
    if (to >= revisionTimesFormat) core.state.times ??= new Digest();
  } catch (error) {
    core.abandon(error);
    throw error;
  }
}
