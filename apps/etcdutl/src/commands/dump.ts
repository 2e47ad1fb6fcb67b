/** `snapshot dump`: the keys of a prefix in a snapshot or a continuous backup, in the format of `kvctl export`. */
import type { Identities } from '@kv/age';
import type { RestoreQuery } from '@kv/backup';
import type { ByteSource } from '@kv/bolt';
import { ExitCode } from '@kv/ctl';
import { parsePoint, POINT_FORMS, toText } from '@kv/ctl/grammar';
import {
  assertContinuous,
  historyOf,
  isContinuous,
  parseRestoreQuery,
  withBackup,
  withRestorePoint,
} from '../continuous-backup.js';
import { withDatabase } from '../database-file.js';
import { withDigest } from '../digest.js';
import { dumpDatabase } from '../dump/dump-database.js';
import { withIdentityFlag } from '../identity.js';
import { withDecrypted } from '../unpack.js';
import { failure, logTo, type Utility, type UtilityCommand } from '../utility.js';

export const dump: UtilityCommand = (utility) =>
  withIdentityFlag(utility, (identities) => dumpWith(utility, identities));

async function dumpWith(utility: Utility, identities: Identities | undefined): Promise<ExitCode> {
  const { args, flags, io } = utility;
  const [path = ''] = args;
  const prefix = flags.string('prefix');
  const isPart = flags.isSet('changes-of');
  const key = flags.string(isPart ? 'changes-of' : 'versions-of');
  if (isPart && (key === '' || flags.isSet('prefix') || flags.isSet('versions-of'))) {
    throw failure(
      '--changes-of needs a part of a key, and cannot be combined with --prefix or --versions-of',
    );
  }
  if (flags.isSet('versions-of') && (key === '' || flags.isSet('prefix'))) {
    throw failure('--versions-of needs a key, and cannot be combined with --prefix');
  }
  const at = queryOf(utility);
  const history = historyOf(utility);
  if (history !== undefined) assertContinuous(path, '--history');
  if (isContinuous(path)) {
    await withBackup(
      path,
      (backup) =>
        withRestorePoint(backup, { history, at }, (database, point, bypassed) => {
          for (const problem of bypassed) {
            logTo(io, 'warn', 'worked around a damaged file; no data is lost', { problem });
          }
          const { history: id, index: entry, revision } = point;
          logTo(io, 'info', 'chose a restore point', { history: id, entry, revision });
          const starts = backup.catalogue.histories
            .filter((each) => history === undefined || each.id === id)
            .flatMap((each) => each.spans().map(({ from }) => from.revision));
          const first = Math.max(1, Math.min(revision, ...starts));
          return dumpDatabase(database, {
            prefix,
            io,
            versions: key === '' ? undefined : { key, isPart, first },
          });
        }),
      identities,
    );
    return ExitCode.success;
  }
  const revision = at !== undefined && 'revision' in at ? at.revision : undefined;
  if (at !== undefined && revision === undefined) assertContinuous(path, 'a time or entry in --at');
  await withDecrypted(path, identities, (file) =>
    withDigest(file, flags.bool('skip-hash-check'), (digest) =>
      withDatabase(file, (database: ByteSource) =>
        dumpDatabase(digest.guard(database), {
          prefix,
          io,
          revision,
          versions: key === '' ? undefined : { key, isPart },
          verify: () => digest.passed(),
        }),
      ),
    ),
  );
  return ExitCode.success;
}

function queryOf({ flags }: Utility): RestoreQuery | undefined {
  if (!flags.isSet('at')) return undefined;
  const text = toText(flags.string('at'));
  if (text.startsWith('entry:')) return parseRestoreQuery(text);
  const point = parsePoint(text);
  if (point !== undefined && 'timeMs' in point) return point;
  // A store holds no revision beyond 2^53, so such a number is refused rather than rounded.
  if (point !== undefined && point.revision <= Number.MAX_SAFE_INTEGER) {
    return { revision: Number(point.revision) };
  }
  throw failure(`--at must be ${POINT_FORMS}, not ${JSON.stringify(text)}`);
}
