// Everything of `pnpm verify` that is not a test: format, lint, types of tests and benchmarks, and the packed packages.
// Stops at nothing, reports all, exits 1 if anything failed.
import { execFile } from 'node:child_process';
import { mkdtempSync, readFileSync, readdirSync, rmSync } from 'node:fs';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { nodeBin, pnpmScript, root, toolchainEnv } from './toolchain.mjs';
import { packageDirs } from './workspace-state.mjs';

function run(args, cwd = root) {
  const options = { cwd, env: toolchainEnv(), maxBuffer: 1 << 26 };
  return new Promise((resolve) => {
    execFile(nodeBin, [pnpmScript, ...args], options, (error, stdout, stderr) => {
      resolve({ ok: error === null, output: `${stdout}${stderr}` });
    });
  });
}

const failures = [];
async function check(title, args, cwd) {
  const { ok, output } = await run(args, cwd);
  process.stdout.write(`${ok ? 'ok  ' : 'FAIL'} ${title}\n`);
  if (!ok) {
    process.stdout.write(`${output}\n`);
    failures.push(title);
  }
  return ok;
}

/** Packs each published package and lets publint and attw look at the tarball that a stranger would install. */
async function checkPackages() {
  const folder = mkdtempSync(join(tmpdir(), 'kv-packed-'));
  try {
    for (const dir of packageDirs(root)) {
      const manifest = JSON.parse(readFileSync(join(root, dir, 'package.json'), 'utf8'));
      if (manifest.private) continue;
      const target = join(folder, manifest.name.replace('/', '-'));
      if (
        !(await check(
          `pack ${manifest.name}`,
          ['pack', '--pack-destination', target],
          join(root, dir),
        ))
      ) {
        continue;
      }
      const tarball = join(target, readdirSync(target)[0]);
      await check(`publint ${manifest.name}`, ['exec', 'publint', 'run', tarball, '--strict']);
      if (manifest.exports !== undefined) {
        await check(`attw ${manifest.name}`, ['exec', 'attw', '--profile', 'esm-only', tarball]);
      }
    }
  } finally {
    rmSync(folder, { recursive: true, force: true });
  }
}

async function checkTheRest() {
  await check('format', ['exec', 'prettier', '--check', '.']);
  await checkPackages();
  await check('archive and image', ['exec', 'node', 'scripts/package/check.mjs']);
}

await check('build', ['exec', 'turbo', 'run', 'build', '--output-logs=errors-only']);
await check('types', ['exec', 'turbo', 'run', 'types', '--output-logs=errors-only']);
// The linter keeps one core busy for as long as all else takes on another.
await Promise.all([check('lint', ['exec', 'eslint', '.']), checkTheRest()]);

if (failures.length > 0) {
  process.stdout.write(`${String(failures.length)} checks failed: ${failures.join(', ')}\n`);
  process.exit(1);
}
