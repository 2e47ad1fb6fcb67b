// What the checks under emulation share: their requirements, the packed files, and the report of each step.
import { existsSync, mkdtempSync, readFileSync, rmSync } from 'node:fs';
import { tmpdir } from 'node:os';
import { join, resolve } from 'node:path';
import { run } from '../package/run.mjs';
import { root } from '../toolchain.mjs';

export const { version } = JSON.parse(readFileSync(join(root, 'package.json'), 'utf8'));

/** `needs` maps the name of a Debian package to whether the machine has what it provides. Nothing is installed. */
export function requirePackages(needs) {
  const missing = Object.keys(needs).filter((name) => !needs[name]);
  if (missing.length === 0) return;
  throw new Error(
    `This check needs more programs. On Debian, run as root:\n  apt-get install --no-install-recommends ${missing.join(' ')}`,
  );
}

/** Packs these kinds for a processor into `work`, and returns that folder. */
export function pack(kinds, arch, work) {
  const args = [
    ...kinds.map((kind) => `--only=${kind}`),
    `--arch=${arch}`,
    '--no-compress',
    `--out=${work}`,
  ];
  run(process.execPath, [join(root, 'scripts', 'package', 'main.mjs'), ...args]);
  return work;
}

/** Returns the path of the archive for a processor. It is taken from the folder `from`, or else packed into `work`. */
export function archiveFor(arch, from, work) {
  const path = join(
    resolve(from ?? pack(['archive'], arch, work)),
    `kv-${version}-linux-${arch}.tar`,
  );
  const found = [`${path}.gz`, path].find((each) => existsSync(each));
  if (found === undefined) throw new Error(`${path}.gz does not exist`);
  return found;
}

/** Runs a check in a temporary folder, and reports an error without its stack. */
export async function runCheck(check) {
  const work = mkdtempSync(join(tmpdir(), 'kv-emulation-'));
  try {
    await check(work);
  } catch (error) {
    process.stderr.write(`${error.message}\n`);
    process.exitCode = 1;
  } finally {
    rmSync(work, { recursive: true, force: true });
  }
}
