// npm run release [-- --dry-run]
// Makes a release of what is committed: versions and changelogs by the changesets, then into release/ archives, images and bills of
// materials, the API reference, and the checksums of all. It commits and tags only if the tests of all three tiers pass, and the artifacts pass package/artifacts.mjs.
// Publishes nothing: it prints the commands that do.
// With --dry-run the files are made and the repository stays as it is, so they have the version of the last release.
import { createHash } from 'node:crypto';
import { mkdtempSync, readFileSync, readdirSync, rmSync, writeFileSync } from 'node:fs';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { releaseOptions } from './package/options.mjs';
import { archiveFolder, run } from './package/run.mjs';
import { nodeBin, pnpmScript, root, toolchainEnv } from './toolchain.mjs';

const out = join(root, 'release');
/** They name the version for people who install it. */
const naming = [
  'package.json',
  'docs/guides/embed.md',
  'docs/guides/install.md',
  'packages/embedded/README.md',
  'docs/guides/kubernetes.md',
  'deploy/compose.yaml',
  'deploy/kubernetes.yaml',
];

/** Whoever packs the tagged commit again gets the same files, since they carry its time. */
const seconds = Math.floor(Date.now() / 1000);
const GIT_COMMITTER_DATE = `${seconds} +0000`;

const shown = { cwd: root, env: toolchainEnv(), stdio: 'inherit' };
const pnpm = (...args) => run(nodeBin, [pnpmScript, ...args], shown);
const git = (...args) =>
  run('git', args, { cwd: root, env: { ...process.env, GIT_COMMITTER_DATE } });
const currentVersion = () => JSON.parse(readFileSync(join(root, 'package.json'), 'utf8')).version;

/** What the changesets ask for; undefined if there are none. */
function nextVersion() {
  const work = mkdtempSync(join(tmpdir(), 'kv-release-'));
  try {
    const file = join(work, 'status.json');
    // Relative, as changesets puts the root before it.
    const above = root
      .split('/')
      .slice(1)
      .map(() => '..')
      .join('/');
    pnpm('exec', 'changeset', 'status', `--output=${above}${file}`);
    return JSON.parse(readFileSync(file, 'utf8')).releases[0]?.newVersion;
  } finally {
    rmSync(work, { recursive: true });
  }
}

function raiseVersion(from, to) {
  pnpm('exec', 'changeset', 'version');
  for (const name of naming) {
    const path = join(root, name);
    writeFileSync(path, readFileSync(path, 'utf8').replaceAll(from, to));
  }
  pnpm('install', '--lockfile-only');
}

function makeFiles(version) {
  rmSync(out, { recursive: true, force: true });
  const env = { ...shown.env, SOURCE_DATE_EPOCH: String(seconds) };
  run(process.execPath, [join(root, 'scripts', 'workspace.mjs'), 'test', 'all'], shown);
  run(process.execPath, [join(root, 'scripts', 'workspace.mjs'), 'package'], { ...shown, env });
  run(nodeBin, [join(root, 'scripts', 'package', 'artifacts.mjs'), `--from=${out}`], shown);
  // A type that is not in the reference is a fault of the page, and no reason to release nothing.
  pnpm('--filter', '@kv/client', 'run', 'docs', '--treatWarningsAsErrors', 'false');
  const reference = join(out, `kv-${version}-api.tar.gz`);
  archiveFolder(join(root, 'packages', 'client', 'docs'), reference, seconds, ['api']);
  const sums = readdirSync(out)
    .sort()
    .map((name) => {
      const sum = createHash('sha256').update(readFileSync(join(out, name)));
      return `${sum.digest('hex')}  ${name}\n`;
    });
  writeFileSync(join(out, 'SHA256SUMS'), sums.join(''));
}

const values = releaseOptions(process.argv.slice(2));
const from = currentVersion();
// A version that was set by hand needs no changeset, only its files and its tag.
const to = nextVersion() ?? (git('tag', '--list', `v${from}`) === '' ? from : undefined);
if (to === undefined) {
  process.stderr.write('nothing to release: there is no changeset\n');
  process.exit(1);
}
process.stdout.write(`${from} -> ${to}\n`);
if (values['dry-run']) {
  makeFiles(from);
  process.stdout.write(`would raise the version to ${to}, commit, and tag v${to}\n`);
} else {
  if (git('status', '--porcelain') !== '') {
    process.stderr.write('commit or remove your changes first\n');
    process.exit(1);
  }
  if (to !== from) raiseVersion(from, to);
  makeFiles(to);
  git('add', '--all');
  git('commit', '--quiet', '--allow-empty', `--message=Release ${to}`);
  git('tag', '--annotate', `--message=Release ${to}`, `v${to}`);
  process.stdout.write(`to publish: git push --follow-tags, and pnpm publish --recursive\n`);
}
