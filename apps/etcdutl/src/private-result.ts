/** Some volumes, such as SMB shares, have fixed file modes. A command still writes there, as etcd's do, but says who can read its result. */
import { statSync } from 'node:fs';
import { errorOf } from '@kv/base';
import { system } from '@kv/base/system';
import type { Io } from '@kv/ctl';
import { logTo } from './utility.js';

/** Never throws, because the result is complete by now, and an error would make the operator discard it. */
export function warnUnlessPrivate(io: Io, path: string): void {
  if (!system.hasFileModes) return;
  let mode: number;
  try {
    mode = statSync(path).mode & 0o777;
  } catch (error) {
    logTo(io, 'warn', 'could not check that the data are private', {
      path,
      error: errorOf(error).message,
    });
    return;
  }
  if ((mode & 0o077) === 0) return;
  logTo(io, 'warn', 'the volume does not let the data be made private', {
    path,
    mode: mode.toString(8),
    hint: 'restrict access in the mount options or on the file server',
  });
}
