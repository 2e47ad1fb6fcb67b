// The command lines of the packaging commands. This module runs on any Node >= 20, so arguments are checked before anything is built.
import { posix } from 'node:path';
import { parseArgs } from 'node:util';
import { PLATFORMS } from '../platforms.mjs';
import { architectures } from './run.mjs';

const PACKAGE_USAGE = `Usage: npm run package [-- OPTION...]

Builds the workspace and packs it. The kinds with their own Node need apt-get and dpkg-deb of Debian 12 or 13.

  --only=KIND     Pack only this kind. Repeatable. Default: all.
                    archive, image   the programs with their own Node
                    deb, rpm         the archive for Linux as a package for apt or dnf; needs nfpm
                    chart            the Helm chart
                    tarball          the npm package kv, with the programs, the client and the embedded store
                    client           the npm package @kv/client
                    embedded         @kv/embedded and the client
                    testing          @kv/testing and the client
                    packages         a tarball of each published package, in the subfolder packages
  --os=SYSTEM     Pack archives only for linux, darwin or windows. Repeatable. Default: all three, or linux if --arch is given.
  --arch=ARCH     Pack only for x64 or arm64. Repeatable. Default: both.
  --out=FOLDER    Write the files to this folder. Default: release.
  --no-compress   Write the archive as .tar instead of .tar.gz, and do not compress the .deb and the .rpm. This is faster.
  -h, --help      Show this text.
`;

const CHECK_USAGE = `Usage: npm run check:artifacts [-- OPTION...]

Installs each artifact for this processor in an empty folder, and uses it as a user would.

  --only=KIND     Check only the archive, the image, the tarball or git (an install of the last commit). Repeatable.
  --from=FOLDER   Take the artifacts from this folder instead of packing them.
  --quick         Leave out the other storage engines, S3 and tracing, and let the git install use this clone's build cache.
  -h, --help      Show this text.
`;

const ARM64_USAGE = `Usage: npm run check:arm64 [-- OPTION...]

Runs the archive for arm64 under qemu-user, on each storage engine. Installs nothing, and names the packages that are missing.

  --only=ENGINE   Check only sqlite, rocksdb or leveldb. Repeatable.
  --from=FOLDER   Take the archive from this folder instead of packing it.
  -h, --help      Show this text.
`;

const SYSTEMD_USAGE = `Usage: npm run check:systemd [-- OPTION...]

Boots Debian in qemu-system, and runs deploy/etcd.service from the x64 archive in it. A second boot installs, upgrades and removes
the .deb. Installs nothing on this machine, and names what is missing.

  --debian=FOLDER The guest's files, as made by debootstrap. They are only read. Default: /var/cache/kv-debian.
  --from=FOLDER   Take the archive and the .deb from this folder instead of packing them.
  --log=FILE      Write the guest's console to this file. It ends with the member's log.
  --only-install  Run only the steps of "kvutl cluster install".
  --only-package  Run only the steps of the .deb, with "kvutl cluster apply" and "uninstall".
  -h, --help      Show this text.
`;

const RELEASE_USAGE = `Usage: npm run release -- --key=FILE [OPTION...]

Takes the steps outdated, version, test, pack, check, sign and tag, as docs/releasing.md describes. Publishes nothing unless --only asks for it.

  --key=FILE          The secret key of minisign, for the step sign.
  --only=STEP         Take only this step: one of the above, verify or publish. Repeatable.
  --public-key=FILE   The public key of minisign, for the steps verify and publish.
  --registry=URL      The npm registry, for the step publish. It has no default.
  --os=SYSTEM         Pack only for linux, darwin or windows. Repeatable. Default: all three, or linux if --arch is given.
  --arch=ARCH         Pack only for x64 or arm64. Repeatable. Default: both.
  --allow-old-node    Go on although the step outdated has found a newer Node.
  --dry-run           Take only the steps test, pack and check, which leave the repository unchanged.
  -h, --help          Show this text.
`;

const SITE_USAGE = `Usage: npm run site [-- OPTION...]

Builds the manual and the API reference as a static site with search, and writes it to scripts/site/dist/html.

  --base=PATH     The path at which the site will be served, such as /kv/. Default: /.
  -h, --help      Show this text.
`;

const DRY_STEPS = ['test', 'pack', 'check'];
const DEFAULT_STEPS = ['outdated', 'version', ...DRY_STEPS, 'sign', 'tag'];
const RELEASE_STEPS = [...DEFAULT_STEPS, 'verify', 'publish'];
const OPTION_OF_STEP = { sign: 'key', verify: 'public-key', publish: 'registry' };

/**
 * Returns the options, or prints the usage and exits. An option with `choices` is repeatable, and has all of them unless it names a default.
 * `complete` may add values, or throw if they do not fit together.
 */
function parse(args, usage, options, complete = (values) => values) {
  try {
    const help = { type: 'boolean', short: 'h' };
    const { values } = parseArgs({ args, options: { ...options, help } });
    if (values.help) {
      process.stdout.write(usage);
      process.exit(0);
    }
    for (const [name, { choices }] of Object.entries(options)) {
      if (values[name] === '') throw new Error(`--${name} needs a value`);
      if (choices === undefined) continue;
      values[name] = [...new Set(values[name] ?? choices)];
      const unknown = values[name].find((value) => !choices.includes(value));
      if (unknown !== undefined) {
        throw new Error(`--${name}=${unknown}: not one of ${choices.join(', ')}`);
      }
    }
    return complete(values);
  } catch (error) {
    process.stderr.write(`${error.message}\n\n${usage}`);
    process.exit(2);
  }
}

const anyOf = (...choices) => ({ type: 'string', multiple: true, choices });

function platformOptions(args) {
  const namesArch = args.some((argument) => /^--arch(=|$)/.test(argument));
  return {
    os: { ...anyOf('linux', 'darwin', 'windows'), ...(namesArch && { default: ['linux'] }) },
    arch: anyOf(...Object.keys(architectures)),
  };
}

/** Adds the platforms that `--os` and `--arch` choose. */
function withPlatforms(values) {
  const names = values.os.flatMap((os) => values.arch.map((arch) => `${os}-${arch}`));
  const platforms = PLATFORMS.filter(({ name }) => names.includes(name));
  if (platforms.length === 0) throw new Error(`there is no archive for ${names.join(', ')}`);
  const forLinux = values.only.find((kind) => ['image', 'deb', 'rpm'].includes(kind));
  if (forLinux !== undefined && !values.only.includes('archive') && !values.os.includes('linux')) {
    throw new Error(`the ${forLinux} is only for linux`);
  }
  return { ...values, platforms };
}

export function packageOptions(args) {
  const options = {
    only: anyOf(
      'archive',
      'image',
      'deb',
      'rpm',
      'tarball',
      'client',
      'embedded',
      'testing',
      'packages',
      'chart',
    ),
    ...platformOptions(args),
    out: { type: 'string' },
    'no-compress': { type: 'boolean' },
  };
  return parse(args, PACKAGE_USAGE, options, withPlatforms);
}

export function checkOptions(args) {
  return parse(args, CHECK_USAGE, {
    only: anyOf('archive', 'image', 'tarball', 'git'),
    from: { type: 'string' },
    quick: { type: 'boolean' },
  });
}

export function arm64Options(args) {
  return parse(args, ARM64_USAGE, {
    only: anyOf('sqlite', 'rocksdb', 'leveldb'),
    from: { type: 'string' },
  });
}

export function siteOptions(args) {
  const { base } = parse(args, SITE_USAGE, { base: { type: 'string', default: '/' } });
  return { base: posix.join('/', base, '/') };
}

export function systemdOptions(args) {
  return parse(args, SYSTEMD_USAGE, {
    debian: { type: 'string', default: '/var/cache/kv-debian' },
    'only-install': { type: 'boolean', default: false },
    'only-package': { type: 'boolean', default: false },
    from: { type: 'string' },
    log: { type: 'string' },
  });
}

/** Returns the steps of a release in their order. */
function stepsOf(values) {
  const wanted = values.only.includes('publish') ? [...values.only, 'verify'] : values.only;
  const possible = values['dry-run'] ? DRY_STEPS : RELEASE_STEPS;
  const steps = possible.filter((step) => wanted.includes(step));
  if (steps.length === 0) throw new Error('--dry-run takes none of these steps');
  for (const [step, option] of Object.entries(OPTION_OF_STEP)) {
    if (steps.includes(step) && values[option] === undefined) {
      throw new Error(`the step ${step} needs --${option}`);
    }
  }
  if (values.registry !== undefined && !steps.includes('publish')) {
    throw new Error('--registry is only for --only=publish');
  }
  // npm ignores a registry that is no URL, and uses the public one.
  if (values.registry !== undefined && !isHttpUrl(values.registry)) {
    throw new Error('--registry must be a URL that begins with http:// or https://');
  }
  return steps;
}

const isHttpUrl = (text) => /^https?:\/\/\S+$/.test(text) && URL.canParse(text);

export function releaseOptions(args) {
  const options = {
    key: { type: 'string' },
    only: { ...anyOf(...RELEASE_STEPS), default: DEFAULT_STEPS },
    'public-key': { type: 'string' },
    registry: { type: 'string' },
    ...platformOptions(args),
    'allow-old-node': { type: 'boolean' },
    'dry-run': { type: 'boolean' },
  };
  return parse(args, RELEASE_USAGE, options, (values) => ({
    ...withPlatforms(values),
    steps: stepsOf(values),
  }));
}
