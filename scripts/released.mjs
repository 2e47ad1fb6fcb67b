// A released version of the daemon, built from the repository's own history for tests that mix it with today's:
//   node scripts/released.mjs [COMMIT]      (with the workspace's own Node) prints the folder, in which bin/etcd and bin/kvutl run
// Without a commit it is the latest release.
// Installed and built once, into node_modules/.released; callers at the same time wait for the one that builds.
// Ends with 3, and the reason on stderr, where this machine cannot have it: the history is cut off, or nothing can be installed.
import { spawnSync } from 'node:child_process';
import { existsSync, mkdirSync, readFileSync, rmSync, symlinkSync, writeFileSync } from 'node:fs';
import { join, relative } from 'node:path';
import { locked } from './lock.mjs';
import { PREVIOUS_RELEASE } from './releases.mjs';
import { NODE_VERSION, nodeBin, pnpmScript, root, toolchainEnv } from './toolchain.mjs';

const NOT_AVAILABLE = 3;
/** Without a registry pnpm asks for it again and again. */
const INSTALL_MS_MAX = 3 * 60_000;
/** The folders below apps/ that are built. */
const APPS = ['etcd', 'etcdutl'];
const compiler = join(root, 'node_modules', '@typescript', 'native', 'bin', 'tsc');
const stamp = `node ${NODE_VERSION} ${process.platform}-${process.arch} ${APPS.join()}\n`;

function end(code, reason) {
  process.stderr.write(`${reason}\n`);
  process.exit(code);
}

function attempt(program, args, cwd, timeout) {
  const options = { cwd, env: toolchainEnv(), encoding: 'utf8', maxBuffer: 1 << 26, timeout };
  return spawnSync(program, args, options);
}

/** Output goes to stderr if the program fails; `code` is what this process then ends with. */
function run(program, args, cwd, code, reason, timeout) {
  const { status, error, stdout, stderr } = attempt(program, args, cwd, timeout);
  if (status !== 0) end(code, `${reason}\n${error?.message ?? `${stdout}${stderr}`}`.trim());
  return stdout.trim();
}

function build(commit, folder) {
  const complete = join(folder, 'node_modules', '.complete');
  if (existsSync(complete) && readFileSync(complete, 'utf8') === stamp) return;
  rmSync(folder, { recursive: true, force: true });
  mkdirSync(folder, { recursive: true });
  const archive = `${folder}.tar`;
  run('git', ['archive', '-o', archive, commit], root, 1, `${commit} cannot be exported`);
  run('tar', ['-xf', archive], folder, 1, `${commit} cannot be unpacked`);
  rmSync(archive);
  // The link is relative, so that the checkout can be moved.
  symlinkSync(relative(folder, join(root, '.toolchain')), join(folder, '.toolchain'));
  // The programs and their dependencies, without the packages that only their tests need.
  const parts = APPS.flatMap((app) => ['--filter-prod', `@kv/${app}...`]);
  const pnpm = (...args) => [nodeBin, [pnpmScript, ...parts, ...args], folder];
  // The workspace itself has most likely installed the same packages before.
  const install = ['install', '--frozen-lockfile'];
  if (attempt(...pnpm(...install, '--offline')).status !== 0) {
    const reason = `${commit} cannot be installed`;
    run(...pnpm(...install), NOT_AVAILABLE, reason, INSTALL_MS_MAX);
  }
  run(...pnpm('--if-present', 'run', 'generate'), 1, `${commit} cannot be generated`);
  // Its types were checked when it was released.
  const compile = [compiler, '--build', '--noCheck', ...APPS.map((app) => join('apps', app))];
  run(nodeBin, compile, folder, 1, `${commit} cannot be built`);
  writeFileSync(complete, stamp);
}

const [name = PREVIOUS_RELEASE] = process.argv.slice(2);
const missing = `the history of this clone does not hold ${name}`;
const commit = run(
  'git',
  ['rev-parse', '--verify', '--quiet', `${name}^{commit}`],
  root,
  NOT_AVAILABLE,
  missing,
);
const released = join(root, 'node_modules', '.released');
const folder = join(released, commit);
mkdirSync(released, { recursive: true });
locked(`${folder}.lock`, () => {
  build(commit, folder);
});
process.stdout.write(`${folder}\n`);
