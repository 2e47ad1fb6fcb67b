// npm run package: packs the built workspace. For each processor it makes an archive and a container image, which run without Node.
// It also makes the tarballs for npm, and the Helm chart. options.mjs describes the arguments.
import { cpSync, mkdirSync, mkdtempSync, readFileSync, rmSync, statSync } from 'node:fs';
import { tmpdir } from 'node:os';
import { join, relative, resolve } from 'node:path';
import { root } from '../toolchain.mjs';
import { packChart } from './chart.mjs';
import { unpackLibraries } from './debian.mjs';
import { packEmbedded } from './embedded.mjs';
import { writeImage } from './image.mjs';
import { writeLibrary } from './library.mjs';
import { writeManual } from './manual.mjs';
import { packageOptions } from './options.mjs';
import { BILL, makeProgramFolder } from './program-folder.mjs';
import { has } from './programs.mjs';
import { archiveFolder, commitSeconds, run } from './run.mjs';

const options = packageOptions(process.argv.slice(2));
const { version } = JSON.parse(readFileSync(join(root, 'package.json'), 'utf8'));
const out = resolve(options.out ?? join(root, 'release'));

/** The version of etcd whose protocol the daemon speaks. Asks the built one: the packed one may be for another processor. */
function spokenVersion() {
  const text = run(join(root, 'bin', 'etcd'), ['--version']);
  return /^etcd Version: (\S+)$/m.exec(text)[1];
}

function packForProcessor(arch, seconds) {
  const name = `kv-${version}-linux-${arch}`;
  const work = mkdtempSync(join(tmpdir(), 'kv-package-'));
  try {
    const folder = join(work, name);
    const system = join(work, 'system');
    mkdirSync(system);
    const libraries = unpackLibraries(system, join(work, 'debian'), arch);
    makeProgramFolder({ folder, system, libraries, work: join(work, 'npm'), arch });
    if (options.only.includes('archive')) {
      writeManual(folder);
      const compress = !options['no-compress'];
      const archive = join(out, `${name}.tar${compress ? '.gz' : ''}`);
      archiveFolder(work, archive, seconds, [name], compress);
      report(archive);
    }
    if (options.only.includes('image')) {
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

/** One package with all programs and the client library, for a machine that has Node. */
function packForNpm() {
  writeLibrary(join(root, 'lib'), { types: true });
  run('npm', ['pack', '--silent', '--ignore-scripts', '--pack-destination', out], { cwd: root });
  report(join(out, `kv-${version}.tgz`));
}

function report(file) {
  const megabytes = Number((statSync(file).size / 1e6).toPrecision(2));
  process.stdout.write(`${relative(process.cwd(), file)}  ${megabytes} MB\n`);
}

function main() {
  const needsDebian = options.only.some((kind) => kind === 'archive' || kind === 'image');
  if (needsDebian && !(has('apt-get') && has('dpkg-deb'))) {
    throw new Error(
      'The archive and the image need apt-get and dpkg-deb. Pack them on Debian 12 or 13, or use --only=tarball.',
    );
  }
  mkdirSync(out, { recursive: true });
  if (options.only.includes('tarball')) packForNpm();
  if (options.only.includes('embedded')) packEmbedded(out).forEach(report);
  if (options.only.includes('chart')) report(packChart(out, version, commitSeconds()));
  if (needsDebian) for (const arch of options.arch) packForProcessor(arch, commitSeconds());
}

try {
  main();
} catch (error) {
  process.stderr.write(`${error.message}\n`);
  process.exitCode = 1;
}
