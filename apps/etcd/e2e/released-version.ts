/** Builds the daemon of a released version from the git history, for tests that mix it with the current one. */
import { execFile } from 'node:child_process';
import { join } from 'node:path';
import { fileURLToPath } from 'node:url';

export { RELEASES } from '../../../scripts/releases.mjs';

const script = fileURLToPath(new URL('../../../scripts/released.mjs', import.meta.url));

/** The exit code of the build script when this machine cannot build the release. */
const NOT_AVAILABLE = 3;
const OUTPUT_BYTES_MAX = 64 * 1024 * 1024;

/**
 * Returns the path of the daemon that was released as `commit`; the default is the latest release. The first caller
 * builds it, which takes about a minute, while other callers wait. Returns undefined, and prints why, if the clone is
 * shallow or the dependencies cannot be installed. From 9daeec9 on, the release's `kvutl` is in the same folder.
 */
export function releasedDaemon(commit?: string): Promise<string | undefined> {
  return new Promise((resolve, reject) => {
    const args = commit === undefined ? [script] : [script, commit];
    execFile(process.execPath, args, { maxBuffer: OUTPUT_BYTES_MAX }, (error, stdout, stderr) => {
      if (error === null) {
        resolve(join(stdout.trim(), 'bin', 'etcd'));
      } else if (error.code === NOT_AVAILABLE) {
        console.log(`skipped: ${stderr.split('\n')[0] ?? ''}`);
        resolve(undefined);
      } else {
        reject(new Error(`the released version was not built: ${stderr}`));
      }
    });
  });
}
