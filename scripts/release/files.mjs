// Makes, signs and verifies the files in release/. One signature covers them all, because it signs the list of their checksums.
import { createHash } from 'node:crypto';
import {
  cpSync,
  existsSync,
  mkdtempSync,
  readFileSync,
  readdirSync,
  rmSync,
  writeFileSync,
} from 'node:fs';
import { tmpdir } from 'node:os';
import { join, relative } from 'node:path';
import { run } from '../package/run.mjs';
import { nodeBin, pnpmScript, root, toolchainEnv } from '../toolchain.mjs';
import { packageDirs, readManifest } from '../workspace-state.mjs';
import { currentVersion } from './version.mjs';

export const OUT = join(root, 'release');
/** Holds the tarball of each package, as a registry gets it. */
export const PACKAGES = join(OUT, 'npm');
const SUMS = 'SHA256SUMS';
const SIGNATURE = `${SUMS}.minisig`;
/** Names the commit that the files were packed from. */
const COMMIT = 'COMMIT';

const inRoot = { cwd: root, env: toolchainEnv() };
const pnpm = (...args) => run(nodeBin, [pnpmScript, ...args], inRoot);

const digestOf = (name) =>
  createHash('sha256')
    .update(readFileSync(join(OUT, name)))
    .digest('hex');

/** Returns one line for each file, in the format of `sha256sum`. */
function checksums() {
  return readdirSync(OUT, { recursive: true, withFileTypes: true })
    .filter((entry) => !entry.isDirectory())
    .map((entry) => relative(OUT, join(entry.parentPath, entry.name)))
    .filter((name) => name !== SUMS && name !== SIGNATURE)
    .sort()
    .map((name) => `${digestOf(name)}  ${name}`);
}

function packPackages() {
  const filters = packageDirs(root)
    .map((dir) => readManifest(root, dir))
    .filter((manifest) => manifest.private !== true && manifest.name !== '@kv/client')
    .map(({ name }) => `--filter=${name}`);
  pnpm(...filters, 'pack', '--pack-destination', PACKAGES);
  // The client has already been packed, which takes longer than all the others together.
  const client = `kv-client-${currentVersion()}.tgz`;
  cpSync(join(OUT, client), join(PACKAGES, client));
}

/** Replaces the files with those of the built workspace. */
export function packFiles(commit, { os, arch }) {
  rmSync(OUT, { recursive: true, force: true });
  const flags = [...os.map((each) => `--os=${each}`), ...arch.map((each) => `--arch=${each}`)];
  run(nodeBin, ['scripts/package/main.mjs', ...flags], { ...inRoot, stdio: 'inherit' });
  packPackages();
  writeFileSync(join(OUT, COMMIT), `${commit}\n`);
  writeFileSync(join(OUT, SUMS), `${checksums().join('\n')}\n`);
}

/** Throws unless the step pack has finished. It writes the checksums last. */
export function checkPacked(remedy = 'Run the step pack first.') {
  if (!existsSync(OUT)) throw new Error(`The folder release/ does not exist. ${remedy}`);
  if (!existsSync(join(OUT, SUMS))) throw new Error(`release/${SUMS} does not exist. ${remedy}`);
}

/** Throws unless the folder has exactly the files that the checksums describe. */
function checkSums() {
  const listed = new Set(readFileSync(join(OUT, SUMS), 'utf8').trimEnd().split('\n'));
  const differing = listed.symmetricDifference(new Set(checksums()));
  const names = new Set([...differing].map((line) => line.replace(/^\S+ +/, '')));
  if (names.size > 0) {
    throw new Error(`These files are changed, missing or not in ${SUMS}: ${[...names].join(', ')}`);
  }
}

/** Throws unless the files are unchanged, and were packed from `commit`. */
export function checkPackedFrom(commit) {
  checkPacked();
  checkSums();
  const packed = readFileSync(join(OUT, COMMIT), 'utf8').trim();
  if (packed !== commit) {
    throw new Error(
      `The files were packed from ${packed}, not ${commit}. Run the step pack again.`,
    );
  }
}

export const isSigned = () => existsSync(join(OUT, SIGNATURE));

/** Returns the ID of the key that made a signature, as minisign prints it. */
function keyIdOf(signature) {
  // The second line holds two bytes for the algorithm, and then the ID.
  const bytes = Buffer.from(signature.split('\n')[1] ?? '', 'base64');
  return bytes.subarray(2, 10).reverse().toString('hex').toUpperCase();
}

/** Returns the lines by which a tag names the files of its release, and the key that signed them. */
export function recordOf(signature = readFileSync(join(OUT, SIGNATURE), 'utf8')) {
  return { files: `${SUMS}: ${digestOf(SUMS)}`, key: `Key: ${keyIdOf(signature)}` };
}

/** Signs the files, unless `check` throws when it is given the new signature. minisign asks on the terminal for the key's password. */
export function signFiles(key, check) {
  const folder = mkdtempSync(join(tmpdir(), 'kv-signature-'));
  try {
    const path = join(folder, SIGNATURE);
    const args = ['-S', '-s', key, '-m', SUMS, '-x', path, '-t', `kv ${currentVersion()}`];
    run('minisign', args, { cwd: OUT, stdio: 'inherit' });
    check(readFileSync(path, 'utf8'));
    cpSync(path, join(OUT, SIGNATURE));
  } finally {
    rmSync(folder, { recursive: true, force: true });
  }
}

/** Throws unless the owner of the key has signed exactly these files. */
export function verifyFiles(publicKey) {
  checkPacked('Put the files of the signed release into release/.');
  if (!isSigned())
    throw new Error(`release/${SIGNATURE} does not exist, so the files are not signed.`);
  try {
    run('minisign', ['-V', '-q', '-p', publicKey, '-m', join(OUT, SUMS)]);
  } catch (cause) {
    throw new Error(`release/${SUMS} has no valid signature of this key.`, { cause });
  }
  checkSums();
}
