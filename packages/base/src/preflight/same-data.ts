/** Checks that a takeover neither hides a difference between the members nor creates one. */
import { resultsOf, type CheckResult } from './result.js';

export interface SameDataFacts {
  /** The members that were taken over before, as far as they have responded. `difference` calls them "the other". */
  readonly compared: readonly { readonly label: string; readonly difference: string | undefined }[];
  /** The entries that etcd's database does not reflect yet, and whose result depends on etcd's patch release. */
  readonly doubtfulIndexes: readonly number[];
  /** Whether the operator has given `--accept-data-difference`. */
  readonly isAccepted: boolean;
  /** Whether etcdutl has restored the directory, and no entry has been applied to it since. It then holds no write of its own. */
  readonly isJustRestored?: boolean;
}

const OVERRIDE = '--accept-data-difference';

export function checkSameData(facts: SameDataFacts): readonly CheckResult[] {
  const { compared, doubtfulIndexes, isAccepted, isJustRestored = false } = facts;
  const results = resultsOf('same-data');
  const refuse = (cause: string, remedy: string): CheckResult =>
    isAccepted
      ? results.warning(
          `${cause}. ${OVERRIDE} overrides the refusal`,
          'keep member.etcd and every data directory until you have compared the members',
        )
      : results.refused(cause, `${remedy}. ${OVERRIDE} overrides this refusal`);
  const remedy = isJustRestored
    ? 'move this data directory away, and restore this member again from the same snapshot, with the same tool and flags as the others'
    : 'keep every data directory, because each may hold acknowledged writes that the others lack. Then follow "If members differ" in the guide "Migrate from etcd and back"';
  const found = compared.flatMap(({ label, difference }): CheckResult[] => {
    if (difference === undefined) return [];
    const cause = `a comparison with ${label} shows that the members have different data: ${difference}`;
    return [{ ...refuse(cause, remedy), ...(isJustRestored && { barsEtcd: true }) }];
  });
  const [doubtful] = doubtfulIndexes;
  if (doubtful !== undefined) {
    found.push(
      refuse(
        `etcd has not stored the result of log entry ${doubtful}, which this store would reject and some releases of etcd accept`,
        'stop it with SIGTERM once it has caught up, so that it stores the result',
      ),
    );
  }
  if (found.length > 0 || compared.length === 0) return found;
  const labels = compared.map(({ label }) => label).join(', ');
  return [results.passed(`no difference from the data of ${labels} was found`)];
}
