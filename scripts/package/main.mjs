// npm run package: packs the built workspace. It makes an archive for each platform and container images for Linux, which run without Node.
// It also makes the packages for apt and dnf, the tarballs for npm, and the Helm chart. options.mjs describes the arguments.
import { cpSync, mkdirSync, mkdtempSync, readFileSync, rmSync, statSync } from 'node:fs';
import { tmpdir } from 'node:os';
import { join, relative, resolve } from 'node:path';
import { root } from '../toolchain.mjs';
import { packChart } from './chart.mjs';
import { unpackLibraries } from './debian.mjs';
import { writeImage } from './image.mjs';
import { writeManual } from './manual.mjs';
import { packageOptions } from './options.mjs';
import { BILL, makeProgramFolder } from './program-folder.mjs';
import { has } from './programs.mjs';
import { archiveFolder, commitSeconds, run } from './run.mjs';
import { SYSTEM_PACKAGES, findNfpm, writeSystemPackage } from './system-package.mjs';
import { tarballSteps } from './tarballs.mjs';

const options = packageOptions(process.argv.slice(2));
const { version } = JSON.parse(readFileSync(join(root, 'package.json'), 'utf8'));
const out = resolve(options.out ?? join(root, 'release'));
const compress = !options['no-compress'];
const systemPackages = options.only.filter((kind) => SYSTEM_PACKAGES.includes(kind));

/** The version of etcd whose protocol the daemon speaks. Asks the built one: the packed one may be for another processor. */
function spokenVersion() {
  const text = run(join(root, 'bin', 'etcd'), ['--version']);
  return /^etcd Version: (\S+)$/m.exec(text)[1];
}

function packForPlatform(platform, seconds) {
  const arch = platform.cpu;
  const isLinux = platform.os === 'linux';
  if (!isLinux && !options.only.includes('archive')) return;
  const name = `kv-${version}-${platform.name}`;
  const work = mkdtempSync(join(tmpdir(), 'kv-package-'));
  try {
    const folder = join(work, name);
    const system = join(work, 'system');
    mkdirSync(system);
    const libraries = isLinux ? unpackLibraries(system, join(work, 'debian'), arch) : [];
    makeProgramFolder({ folder, system, libraries, work: join(work, 'npm'), platform });
    if (options.only.includes('archive') || systemPackages.length > 0) writeManual(folder);
    // The member runs as another user, and must be able to read the programs whatever the umask of this build was.
    if (isLinux) run('chmod', ['-R', 'u=rwX,go=rX', folder]);
    if (options.only.includes('archive')) {
      const archive = join(out, `${name}.tar${compress ? '.gz' : ''}`);
      archiveFolder(work, archive, seconds, [name], compress);
      report(archive);
    }
    for (const kind of isLinux ? systemPackages : []) {
      const target = join(out, `${name}.${kind}`);
      writeSystemPackage({ target, kind, folder, work, arch, seconds, compress });
      report(target);
    }
    // The image comes last, because it moves files out of the folder.
    if (isLinux && options.only.includes('image')) {
      const image = join(out, `${name}.image.tar`);
      const tag = `${spokenVersion()}-${version}`;
      writeImage({ target: image, folder, system, work, arch, tag, seconds });
      report(image);
    }
    const bill = join(out, `${name}.${BILL}`);
    cpSync(join(folder, 'lib', BILL), bill);
    report(bill);
  } finally {
    rmSync(work, { recursive: true, force: true });
  }
}

function report(file) {
  const megabytes = Number((statSync(file).size / 1e6).toPrecision(2));
  process.stdout.write(`${relative(process.cwd(), file)}  ${megabytes} MB\n`);
}

function main() {
  const needsDebian = options.only.some((kind) =>
    ['archive', 'image', ...SYSTEM_PACKAGES].includes(kind),
  );
  if (needsDebian && !(has('apt-get') && has('dpkg-deb'))) {
    throw new Error(
      'The archive, the image, the .deb and the .rpm need apt-get and dpkg-deb. Pack them on Debian 12 or 13, or use --only=tarball.',
    );
  }
  // A missing nfpm is reported before the other kinds take their minutes.
  if (systemPackages.length > 0 && options.os.includes('linux')) findNfpm();
  mkdirSync(out, { recursive: true });
  for (const [, pack] of tarballSteps(options.only)) pack(out).forEach(report);
  if (options.only.includes('chart')) report(packChart(out, version, commitSeconds()));
  if (needsDebian)
    for (const platform of options.platforms) packForPlatform(platform, commitSeconds());
}

try {
  main();
} catch (error) {
  process.stderr.write(`${error.message}\n`);
  process.exitCode = 1;
}
