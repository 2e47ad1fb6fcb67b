// The shared libraries that Node needs, and the programs flock and env, from Debian's packages for any processor. Uses apt with folders of its own: no root, and
// nothing on this machine changes.
import { existsSync, lstatSync, mkdirSync, readdirSync, rmSync, symlinkSync } from 'node:fs';
import { join } from 'node:path';
import { architectures, run } from './run.mjs';

const libraries = ['libc6', 'libgcc-s1', 'libstdc++6', 'libatomic1'];
/**
 * The one program that is unpacked of each of these packages. The takeover of a data directory locks etcd's database with `flock`, and the
 * launchers of the image filter NODE_OPTIONS with `env`.
 */
const programs = { 'util-linux': 'flock', coreutils: 'env' };
/** Character sets that only iconv reads, and what is for developers. The licences stay. */
const unused = ['usr/lib/*/gconv', 'usr/share/gcc', 'usr/share/gdb', 'usr/share/lintian'];

/** The dynamic loader that Node's executable names, for each processor. */
const LOADERS = { x64: 'lib64/ld-linux-x86-64.so.2', arm64: 'lib/ld-linux-aarch64.so.1' };

/**
 * Makes the dynamic loader available where programs look for it. Since Debian 13, packages have files only below /usr, and the links /lib
 * and /lib64 come from a package that we do not unpack.
 */
export function linkLoader(root, arch) {
  for (const name of ['lib', 'lib64']) {
    if (existsSync(join(root, 'usr', name)) && !existsSync(join(root, name))) {
      symlinkSync(`usr/${name}`, join(root, name));
    }
  }
  // Not followed: in Debian 12 it is an absolute link, which means something only inside the image.
  if (lstatSync(join(root, LOADERS[arch]), { throwIfNoEntry: false }) === undefined) {
    throw new Error(`Debian's packages provide no /${LOADERS[arch]}, so the image could not start`);
  }
}

/** Returns a function that runs apt-get with fresh lists in the folder `work`, and the folder to which it downloads. */
export function privateApt(work, arch) {
  const debs = join(work, 'debs');
  for (const folder of ['lists/partial', 'cache/archives/partial', 'debs']) {
    mkdirSync(join(work, folder), { recursive: true });
  }
  const settings = {
    'APT::Architecture': architectures[arch],
    'APT::Architectures': architectures[arch],
    'APT::Sandbox::User': '',
    'Acquire::Languages': 'none',
    'Dir::Cache': join(work, 'cache'),
    'Dir::State::Lists': join(work, 'lists'),
    'Dir::State::status': '/dev/null',
  };
  const options = Object.entries(settings).flatMap(([name, value]) => ['-o', `${name}=${value}`]);
  const apt = (...args) => run('apt-get', ['-qq', ...options, ...args], { cwd: debs });
  apt('update');
  return { apt, debs };
}

/**
 * Unpacks them into `root`, an empty folder, and returns the packages' names and versions; `work` is a folder for what is only needed
 * meanwhile.
 */
export function unpackLibraries(root, work, arch) {
  const { apt, debs } = privateApt(work, arch);
  apt('download', ...libraries, ...Object.keys(programs));
  // The licence of the compiler's libraries is in a package of its own, whose name has a version.
  const [gcc] = readdirSync(debs).filter((name) => name.startsWith('libgcc-s1_'));
  const depends = run('dpkg-deb', ['--field', join(debs, gcc), 'Depends']);
  apt('download', /gcc-\d+-base/.exec(depends)[0]);
  const kept = unused.map((path) => `--exclude=./${path}`);
  const names = readdirSync(debs).sort();
  for (const name of names) {
    const archive = run('dpkg-deb', ['--fsys-tarfile', join(debs, name)], { encoding: 'buffer' });
    const [from] = name.split('_');
    const files =
      from in programs
        ? [`./usr/bin/${programs[from]}`, `./usr/share/doc/${from}/copyright`]
        : kept;
    run('tar', ['-x', '-C', root, ...files], {
      input: archive,
      stdio: ['pipe', 'pipe', 'inherit'],
    });
  }
  linkLoader(root, arch);
  rmSync(work, { recursive: true });
  return names.map((name) => {
    const [library, version] = name.split('_');
    return { name: library, version: decodeURIComponent(version) };
  });
}
