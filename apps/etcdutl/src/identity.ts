/** `--identity`: the secret keys with which a command reads an encrypted snapshot or continuous backup. */
import { AgeError, readIdentities, type Identities } from '@kv/age';
import { toText } from '@kv/ctl/grammar';
import { withJanitor } from './janitor.js';
import { failure, type Utility } from './utility.js';

export const GIVE_IDENTITY =
  'add --identity with the file that holds a secret key of this backup, as `age-keygen` wrote it. If the recipients have changed, `kvutl snapshot list` shows which revisions each key opens.';

/** Runs `work` with the keys of `--identity`, or with undefined if that flag is not given. */
export async function withIdentityFlag<T>(
  { flags }: Utility,
  work: (identities: Identities | undefined) => Promise<T>,
): Promise<T> {
  const paths = flags.strings('identity').map(toText);
  if (paths.length === 0) return work(undefined);
  if (paths.includes('')) throw failure('--identity needs the path of a file');
  const identities = await readIdentities(paths).catch((error: unknown) => {
    throw error instanceof AgeError ? failure(`--identity: ${error.message}`, error) : error;
  });
  return withJanitor(() => work(identities));
}
