/**
 * Goal: both installs with npm work. Method: the quick form of `npm run check:artifacts` installs into an empty folder with the user's own
 * Node and npm, starts the daemon, puts a key with `kvctl`, and reads it with the client library.
 */
import { fileURLToPath } from 'node:url';
import { execute } from '@kv/bench/command';
import { expect, it } from 'vitest';

const CHECK = fileURLToPath(new URL('../../scripts/package/artifacts.mjs', import.meta.url));
/** The git install compiles every package that is not in this clone's build cache. */
const INSTALL_MS_MAX = 14 * 60_000;

it.each(['tarball', 'git'])(
  'npm installs from %s, and the programs and the client work',
  async (kind) => {
    const { ok, text } = await execute(process.execPath, [CHECK, '--quick', `--only=${kind}`]);
    expect(ok, text).toBe(true);
    expect(text).toContain(`ok   ${kind}`);
  },
  INSTALL_MS_MAX,
);
