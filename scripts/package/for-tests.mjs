// Packs npm tarballs once for all tests of a build, and prints their folder. The arguments are values of `npm run package -- --only`.
import { createHash } from 'node:crypto';
import { existsSync, mkdirSync, readFileSync, readdirSync, rmSync, writeFileSync } from 'node:fs';
import { join } from 'node:path';
import { locked } from '../lock.mjs';
import { root } from '../toolchain.mjs';
import { fingerprintOf, outputFingerprintOf } from '../workspace-state.mjs';
import { tarballSteps } from './tarballs.mjs';

const hash = createHash('sha256').update(
  fingerprintOf(root, 'install') + outputFingerprintOf(root),
);
for (const file of readdirSync(import.meta.dirname))
  hash.update(readFileSync(join(import.meta.dirname, file)));

const cache = join(root, 'node_modules', '.tarballs');
const out = join(cache, hash.digest('hex').slice(0, 16));
locked(`${cache}.lock`, () => {
  if (!existsSync(out)) rmSync(cache, { recursive: true, force: true });
  mkdirSync(out, { recursive: true });
  for (const [kind, pack] of tarballSteps(process.argv.slice(2))) {
    const stamp = join(out, `.${kind}`);
    if (existsSync(stamp)) continue;
    pack(out);
    writeFileSync(stamp, '');
  }
});
process.stdout.write(`${out}\n`);
