/** Goal: a member continues, verifies and expires a backup that is too large for its main thread, and `kvutl` lists it with and without checks. */
import {
  ageBackup,
  ageStores,
  BucketServer,
  eventually,
  KVUTL,
  Member,
  succeed,
} from '@kv/harness';
import { expect, test } from 'vitest';

const DAY_MS = 86_400_000;
const AGE = { days: 15, filesPerDay: 70 };
/**
 * A verification runs at a low priority, so a busy machine can delay it by minutes. No step therefore has a deadline of its own, and this
 * limit only ends a test that hangs.
 */
const HANG_MS = 900_000;
const FAILURES = ['the trial failed', 'the check failed'];
/** The example from age's documentation. */
const RECIPIENT = 'age1ql3z7hjy54pw3hyww5ayyfg7zqgvc7w3j2elw8zmrj2kg5sfn9aqmcac8p';

interface Listed {
  readonly histories: readonly { readonly restorable: readonly { from: { time: string } }[] }[];
}

test.each([
  ['a plain backup in a bucket', true, [], 'verified a restore of the backup'],
  [
    'an encrypted backup in a folder',
    false,
    [`--backup-recipient=${RECIPIENT}`],
    'checked the encrypted files of the backup against their digests',
  ],
])('%s', { timeout: HANG_MS }, async (_, isBucket, flags, verified) => {
  const env = BucketServer.envOf('member');
  await using bucket = await BucketServer.start();
  await using member = await Member.create({ env, lineTimeoutMs: HANG_MS });
  const address = isBucket ? bucket.address : member.path('backup');
  const list = async (...more: string[]): Promise<Listed> =>
    JSON.parse(
      await succeed(KVUTL, ['snapshot', 'list', address, '-wjson', ...more], { env }),
    ) as Listed;
  const daysOf = ({ histories }: Listed): number =>
    Math.round((Date.now() - Date.parse(histories[0]?.restorable[0]?.from.time ?? '')) / DAY_MS);
  member.args = [`--backup-dir=${address}`, '--backup-interval=1s', ...flags];
  await ageStores([member], { formerMembers: 0, deletedMebibytes: 0 });
  await member.start('--backup-verify-interval=0');
  await member.process.line('wrote a full image to the backup');
  await member.kill();
  if (isBucket) bucket.age(AGE);
  else ageBackup(address, AGE);

  await member.start();
  const outcome = await member.process.find('the outcome of a verification', ({ msg }) =>
    [verified, ...FAILURES].some((each) => each === msg),
  );
  expect(outcome, member.process.stderr).toMatchObject({ msg: verified });
  await member.kill();
  const whole = await list('--skip-hash-check');
  expect(whole).toMatchObject({ histories: [{ gaps: [], damage: null }] });
  expect(daysOf(whole)).toBe(AGE.days);

  await member.start('--backup-keep=4', '--backup-full-interval=1s');
  await eventually(() => member.client.put('key', 'value'), { timeoutMs: HANG_MS });
  await eventually(
    async () => {
      expect(daysOf(await list('--skip-hash-check'))).toBeLessThan(4);
    },
    { intervalMs: 1000, timeoutMs: HANG_MS },
  );
  await member.kill();
  expect(await list()).toMatchObject({ histories: [{ gaps: [], damage: [] }] });
});
