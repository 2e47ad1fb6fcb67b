// Installs and builds the workspace. Each step is skipped when nothing that it depends on has changed. Runs on any Node >= 20.
import { spawnSync } from 'node:child_process';
import { existsSync, readFileSync, rmSync, writeFileSync } from 'node:fs';
import { join } from 'node:path';
import { recordCommit } from './commit.mjs';
import { ensureToolchain, nodeBin, pnpmScript, root, toolchainEnv } from './toolchain.mjs';
import { fingerprintOf, outputFingerprintOf, removeOrphans } from './workspace-state.mjs';

const INSTALL_STAMP = join(root, 'node_modules', '.kv-install-stamp');
const BUILD_STAMP = join(root, 'node_modules', '.kv-build-stamp');

/** These engines have large native dependencies, and a member loads them only on request. */
const WITHOUT_OPTIONAL = ['--filter=!@kv/engine-rocksdb', '--filter=!@kv/engine-leveldb'];

/** Runs pnpm in the workspace. Returns undefined, or a description of the failure. */
function pnpm(title, args) {
  process.stderr.write(`${title} ...\n`);
  const { status, error, stdout, stderr } = spawnSync(nodeBin, [pnpmScript, ...args], {
    cwd: root,
    env: toolchainEnv(),
    stdio: ['ignore', 'pipe', 'pipe'],
    encoding: 'utf8',
    maxBuffer: 1 << 26,
  });
  if (status === 0) return undefined;
  const output = error?.message ?? `${stdout}${stderr}`;
  return { problem: `${title} failed`, output: output || `pnpm exited with code ${status}.` };
}

/**
 * Runs a step unless its stamp file holds the current fingerprint. A stamp of the whole workspace also satisfies a request without the
 * optional packages. The inputs are read before the step, so a file that is edited meanwhile causes another run.
 */
function step({ stampFile, inputs, outputs = () => '', isWhole, run }) {
  const whole = () => `${inputs} ${outputs()}`;
  const wanted = () => (isWhole ? whole() : `${whole()} without optional packages`);
  const stamp = existsSync(stampFile) ? readFileSync(stampFile, 'utf8') : '';
  if (stamp === whole() || stamp === wanted()) return undefined;
  rmSync(stampFile, { force: true });
  const failure = run();
  if (failure === undefined) writeFileSync(stampFile, wanted());
  return failure;
}

/**
 * Removes what `npm install` put into the workspace, as it does before it builds a git dependency. npm ignores our lockfile, and pnpm
 * leaves npm's packages in place, so the compiler would find two versions of some types.
 */
function removeNpmInstall() {
  const modules = join(root, 'node_modules');
  if (existsSync(join(modules, '.package-lock.json'))) rmSync(modules, { recursive: true });
}

const filtersOf = (isWhole) => (isWhole ? [] : WITHOUT_OPTIONAL);

/** Brings the toolchain and the dependencies up to date. The argument and the result are those of {@link build}. */
export function install(isWhole = true) {
  ensureToolchain();
  removeNpmInstall();
  const args = ['install', '--frozen-lockfile', ...filtersOf(isWhole)];
  return step({
    stampFile: INSTALL_STAMP,
    inputs: fingerprintOf(root, 'install'),
    isWhole,
    run: () => pnpm('Installing dependencies', args),
  });
}

/**
 * Brings the toolchain, the dependencies and every `dist` folder up to date. Without `isWhole`, the optional engines are left out.
 * @returns {{ problem: string, output: string } | undefined} The failure, if a step failed.
 */
export function build(isWhole = true) {
  const turbo = [
    'exec',
    'turbo',
    'run',
    'build',
    `--concurrency=${process.env.TURBO_CONCURRENCY ?? 10}`,
    '--output-logs=errors-only',
  ];
  const failure =
    install(isWhole) ??
    step({
      stampFile: BUILD_STAMP,
      inputs: fingerprintOf(root, 'build'),
      outputs: () => outputFingerprintOf(root),
      isWhole,
      run() {
        const result = pnpm('Building', [...turbo, ...filtersOf(isWhole)]);
        removeOrphans(root);
        return result;
      },
    });
  if (failure === undefined) recordCommit(root);
  return failure;
}
