/**
 * Goal: both installs with npm work. Method: the quick form of `npm run check:artifacts` installs into an empty folder with the user's own
 * Node and npm, starts the daemon, puts a key with `kvctl`, and reads it with the client library.
 */
import { join } from 'node:path';
import { ROOT, run } from '@kv/harness';
import { expect, it } from 'vitest';

const CHECK = join(ROOT, 'scripts/package/artifacts.mjs');
/** The git install compiles every package that is not in this clone's build cache. */
const INSTALL_MS_MAX = 14 * 60_000;

it.each(['tarball', 'git'])(
  'npm installs from %s, and the programs and the client work',
  async (kind) => {
    const { code, stdout, stderr } = await run(CHECK, ['--quick', `--only=${kind}`]);
    expect(code, stdout + stderr).toBe(0);
    expect(stdout + stderr).toContain(`ok   ${kind}`);
  },
  INSTALL_MS_MAX,
);
