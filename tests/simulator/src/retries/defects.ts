/** Defects for the retry simulation. Each removes one premise of the safety argument in `member/src/requests/features/DESIGN.md`. */
import { idempotencyKeys, KeptResults, ResultIndex } from '@kv/member/internals';
import type { PlainDefect } from '../plain-cluster.js';
import { replaced } from '../sabotage.js';

export type RetryDefect = PlainDefect;

export const retryDefects: readonly RetryDefect[] = [
  {
    // A running member that installs a snapshot can no longer find the results in it.
    name: 'results-forgotten-at-snapshot',
    install: () =>
      replaced(
        KeptResults.prototype,
        'load',
        (load) =>
          function (this: KeptResults) {
            const misplace = (add: ResultIndex['add']): ResultIndex['add'] =>
              function (this: ResultIndex, _, page) {
                add.call(this, 0, page);
              };
            const restore = this.isOn
              ? replaced(ResultIndex.prototype, 'add', misplace)
              : undefined;
            load.call(this);
            restore?.();
          },
      ),
  },
  {
    // Only a retry has to prove that the cluster would remember the write.
    name: 'first-attempts-trusted',
    install: () =>
      replaced(
        KeptResults.prototype,
        'check',
        (check) =>
          function (this: KeptResults, command, user) {
            return check.call(this, command.isRetry ? command : { ...command, epoch: 0 }, user);
          },
      ),
  },
  {
    name: 'epoch-restored',
    install: () => {
      const feature: { tablesNotRestored?: readonly string[] | undefined } = idempotencyKeys;
      return replaced(feature as Required<typeof feature>, 'tablesNotRestored', () => []);
    },
  },
];
