/**
 * Checks that etcd and this store get the same result from each log entry. Patch releases of etcd have added checks of permissions and of
 * the quota to the code that applies entries, and this store has all of them. A request that only the older release lets pass takes effect on its members alone.
 */
import { resultsOf, type CheckResult } from './result.js';

interface RuleChange {
  /** The first patch release that has the new rule, by minor version. Later minor versions have always had it. */
  readonly since: Readonly<Record<string, number>>;
  /** Continues a sentence whose subject is the older release. */
  readonly difference: string;
  /** Whether the difference concerns only users who lack a permission. */
  readonly needsRestrictedUser: boolean;
}

/** From the history of etcd's `apply_auth.go`, `apply.go` and `auth/store.go`, up to 3.5.37, 3.6.18 and 3.7.5. */
const CHANGES: readonly RuleChange[] = [
  {
    since: { '3.5': 8 },
    difference: 'grants a permission whose range holds no key',
    needsRestrictedUser: false,
  },
  {
    since: { '3.5': 10 },
    difference: "refuses an administrator's revocation of a lease just after a change of users",
    needsRestrictedUser: false,
  },
  {
    since: { '3.5': 28, '3.6': 9 },
    difference: 'checks no permission in a nested transaction',
    needsRestrictedUser: true,
  },
  {
    since: { '3.5': 30, '3.6': 11 },
    difference: 'checks no permission for the prev_kv or the lease of a put in a transaction',
    needsRestrictedUser: true,
  },
  {
    since: { '3.5': 36 },
    difference: 'checks no permission while an alarm is active',
    needsRestrictedUser: true,
  },
];

/** From the history of etcd's `storage/quota.go`: `costTxnReq` used to ignore a nested transaction. This applies without authentication too. */
const NESTED_PUTS_COUNT: Pick<RuleChange, 'since'> = { since: { '3.5': 33, '3.6': 14, '3.7': 1 } };

const NAMES_MAX = 20;
const NAME_LENGTH_MAX = 64;

export interface AccessFacts {
  readonly isEnabled: boolean;
  /** The users who may not both read and write every key. */
  readonly restrictedUsers: readonly string[];
}

export interface RuleFacts {
  /** The members beside which this store would run. */
  readonly others: readonly { readonly label: string; readonly version: string | undefined }[];
  /** Undefined if the users are unknown. */
  readonly access: AccessFacts | undefined;
}

function minorAndPatchOf(version: string | undefined): readonly [string, number] {
  const [, minor = '', patch] = /^(\d{1,4}\.\d{1,4})\.(\d{1,4})/.exec(version ?? '') ?? [];
  return [minor, Number(patch)];
}

function lacks(version: string | undefined, { since }: Pick<RuleChange, 'since'>): boolean {
  const [minor, patch] = minorAndPatchOf(version);
  return patch < (since[minor] ?? 0);
}

/** Whether this release of etcd applies some requests differently from this store while authentication is on. */
export function hasOlderRules(version: string | undefined): boolean {
  return CHANGES.some((change) => lacks(version, change));
}

/** Says which releases the members run, and which ones have all of `changes`. */
function describe(
  old: RuleFacts['others'],
  changes: readonly Pick<RuleChange, 'since'>[],
): { readonly found: string; readonly upgrade: string } {
  const versions = [...new Set(old.map(({ version }) => version))].join(' or ');
  const minors = [...new Set(old.map(({ version }) => minorAndPatchOf(version)[0]))];
  const fixed = minors.map(
    (minor) => `${minor}.${Math.max(...changes.map(({ since }) => since[minor] ?? 0))}`,
  );
  return {
    found: `${old.map(({ label }) => label).join(', ')} ${old.length === 1 ? 'runs' : 'run'} etcd ${versions}`,
    upgrade: `upgrade etcd to ${fixed.join(' or ')} or later first`,
  };
}

export function checkQuotaRules(others: RuleFacts['others']): CheckResult {
  const results = resultsOf('quota-rules');
  const old = others.filter(({ version }) => lacks(version, NESTED_PUTS_COUNT));
  if (old.length === 0) return results.passed('no member is known to apply other quota rules');
  const { found, upgrade } = describe(old, [NESTED_PUTS_COUNT]);
  return results.warning(
    `if the store reaches its quota, this store can lack a write that etcd has acknowledged, because ${found}, which applies a put in a nested transaction while NOSPACE is active`,
    `${upgrade}, or keep the store well below its quota until the last member is taken over`,
  );
}

export function checkRules({ others, access }: RuleFacts): CheckResult {
  const results = resultsOf('permissions');
  const hasRestricted = access?.restrictedUsers.length !== 0;
  const changes = CHANGES.filter(
    (change) =>
      access?.isEnabled !== false &&
      (hasRestricted || !change.needsRestrictedUser) &&
      others.some(({ version }) => lacks(version, change)),
  );
  const old = others.filter(({ version }) => changes.some((change) => lacks(version, change)));
  if (old.length === 0) return results.passed('no member is known to apply other permission rules');
  const { found, upgrade } = describe(old, CHANGES);
  if (access === undefined) {
    const cause = `${found}, which applies other permission rules than this store, and the users are unknown`;
    return results.notChecked(cause, `if authentication is on, ${upgrade}`);
  }
  const risks = [
    ...(changes.some(({ needsRestrictedUser }) => needsRestrictedUser)
      ? [`writes of ${namesOf(access.restrictedUsers)}`]
      : []),
    ...(changes.some(({ needsRestrictedUser }) => !needsRestrictedUser)
      ? ['changes of users and roles']
      : []),
  ].join(', and ');
  return results.warning(
    `${risks} can have different results on etcd and on this store, because ${found}, which ${changes.map(({ difference }) => difference).join('; ')}`,
    `${upgrade}, or stop those requests until the last member is taken over`,
  );
}

function namesOf(users: readonly string[]): string {
  const shown = users
    .slice(0, NAMES_MAX)
    .map((name) => JSON.stringify(name.slice(0, NAME_LENGTH_MAX)));
  const more = users.length > NAMES_MAX ? ` and ${users.length - NAMES_MAX} more` : '';
  return `the ${users.length === 1 ? 'user' : 'users'} ${shown.join(', ')}${more}`;
}
