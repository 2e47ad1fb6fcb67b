// Part of `npm run verify`: runs what `npm run package` packs in a root folder that holds the files of the image and nothing else, and the
// launchers of the archive without any environment. Compresses nothing, so it takes some seconds.
import { mkdirSync, mkdtempSync, readFileSync, renameSync, rmSync } from 'node:fs';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { commitOf } from '../commit.mjs';
import { ownPlatform } from '../platforms.mjs';
import { root } from '../toolchain.mjs';
import { unpackLibraries } from './debian.mjs';
import { layFiles } from './image.mjs';
import { makeProgramFolder, programs } from './program-folder.mjs';
import {
  expect,
  has,
  imageProblem,
  inImage,
  openConsole,
  putAndGet,
  restoreNamespace,
  withMember,
  writeClusterFolder,
} from './programs.mjs';
import { run } from './run.mjs';

const commit = commitOf(root);
const { version: packageVersion } = JSON.parse(readFileSync(join(root, 'package.json'), 'utf8'));

async function checkImage(folder, system, work) {
  const upper = join(work, 'upper');
  layFiles(folder, system, upper);
  run('cp', ['-al', `${upper}/.`, system]);
  await withMember(inImage(system), [], async (member) => {
    putAndGet(member);
    restoreNamespace(member);
    await openConsole(member);
  });
  writeClusterFolder(inImage(system));
  // The data are where etcd's image keeps them. They are also found where earlier images of ours kept them.
  renameSync(join(system, 'var/lib/etcd/default.etcd'), join(system, 'default.etcd'));
  await withMember(inImage(system), [], ({ kvctl }) => expect(kvctl('get', 'greeting'), 'hello'));
}

if (!has('apt-get') || !has('dpkg-deb')) {
  process.stdout.write('skipped: apt-get or dpkg-deb is not available\n');
  process.exit(0);
}
const work = mkdtempSync(join(tmpdir(), 'kv-package-'));
try {
  const system = join(work, 'system');
  const folder = join(work, 'kv');
  mkdirSync(system);
  const { arch } = process;
  const libraries = unpackLibraries(system, join(work, 'debian'), arch);
  makeProgramFolder({
    folder,
    system,
    libraries,
    work: join(work, 'npm'),
    platform: ownPlatform(),
  });
  for (const name of Object.keys(programs)) {
    const version = [name === 'etcd' ? '--version' : 'version'];
    const printed = run(join(folder, 'bin', name), version, { env: {} });
    expect(printed, packageVersion);
    if (commit !== undefined) expect(printed, `Git SHA: ${commit.replace('-dirty', '')}`);
  }
  const problem = imageProblem();
  if (problem === undefined) await checkImage(folder, system, work);
  else process.stdout.write(`skipped: ${problem}\n`);
} finally {
  rmSync(work, { recursive: true, force: true });
}
