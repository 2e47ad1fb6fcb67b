/** Gets the history of an old disk from kvutl, because the code that reads a store is in a package above this one. */
import { spawn } from 'node:child_process';
import type { Bytes } from '../../changes/store.js';
import type { Io } from '../../io.js';
import { kvutlCommand } from '../../kvutl.js';
import { errorOfKvutl } from '../../namespace/backup.js';
import { failure } from './plan-command.js';

/** Yields the lines of `kvutl cluster old-history`, and then throws if it has failed. If the caller stops early, so does kvutl. */
export async function* oldHistoryLines(args: readonly string[], io: Io): AsyncGenerator<Bytes> {
  const [program, ...first] = kvutlCommand();
  // ssh may ask for a passphrase. An ignored stdin would need /dev/null, which the bare files of the image lack.
  const child = spawn(program, [...first, 'cluster', 'old-history', ...args], {
    stdio: [io.isInteractive === true ? 'inherit' : 'pipe', 'pipe', 'pipe'],
    windowsHide: true,
  });
  child.stdin?.on('error', () => undefined).end();
  let errors = '';
  child.stderr?.setEncoding('latin1').on('data', (text: string) => {
    const at = errors === '' ? text.search(/^Error: /m) : 0;
    if (at !== 0) io.stderr(at < 0 ? text : text.slice(0, at));
    if (at >= 0) errors += text.slice(at);
  });
  const problem = new Promise<string | undefined>((resolve) => {
    child.on('error', (error) => {
      resolve(`this command needs kvutl, which could not be started: ${error.message}`);
    });
    child.on('close', (code) => {
      resolve(code === 0 ? undefined : 'kvutl could not read the old history');
    });
  });
  try {
    // Unlike readline, a stream's iterator holds kvutl back while the caller reads the cluster.
    let rest = '';
    for await (const chunk of child.stdout?.setEncoding('latin1') ?? []) {
      const lines = String(chunk).split('\n');
      lines[0] = rest + (lines[0] ?? '');
      rest = lines.pop() ?? '';
      yield* lines;
    }
    const message = await problem;
    if (message === undefined) return;
    throw errors === ''
      ? failure(`${message}. Nothing was written`)
      : errorOfKvutl(errors.trimEnd().split('\n'));
  } finally {
    // With its output closed, kvutl removes its copy of the store and exits.
    child.stdout?.destroy();
    await problem;
  }
}
