// The root commands, for a machine that has only git, npm and Node >= 20. Each one installs and builds first, if anything has changed.
//   npm start [-- flags]       runs one member on 127.0.0.1:2379
//   npm run build              only installs and builds
//   npm test                   runs the quick tests; test:slow, test:quarter, test:all and verify run more (see test/main.mjs)
//   npm run bench              compares our speed with etcd's
//   npm run sim [-- flags]     simulates a cluster from a seed
//   npm run operator [-- ...]  lets a careless operator loose on real members
//   npm run package            makes archives and images that run without Node
//   npm run site               builds the manual and the API reference as a static site
//   npm run check:artifacts    packs, and uses every artifact as a user would
//   npm run check:arm64        runs the archive for arm64 under emulation
//   npm run check:systemd      runs the systemd unit in an emulated Debian
//   npm run release            makes a new version, and packs and signs it
import { spawn } from 'node:child_process';
import { join } from 'node:path';
import { build as tryBuild } from './build.mjs';
import {
  arm64Options,
  checkOptions,
  packageOptions,
  releaseOptions,
  siteOptions,
  systemdOptions,
} from './package/options.mjs';
import { ensureToolchain, nodeBin, root, toolchainEnv } from './toolchain.mjs';

function build(isWhole = true) {
  const failure = tryBuild(isWhole);
  if (failure === undefined) return;
  process.stderr.write(`${failure.output}\n${failure.problem}.\n`);
  process.exit(1);
}

/** Runs a command in place of this process, as far as Node allows: it forwards signals, and exits when the child exits. */
function become(command, args, env) {
  const child = spawn(command, args, { cwd: root, env, stdio: 'inherit' });
  for (const signal of ['SIGINT', 'SIGTERM', 'SIGHUP', 'SIGQUIT']) {
    process.on(signal, () => child.kill(signal));
  }
  child.on('exit', (code, signal) => {
    process.exit(signal === null ? (code ?? 1) : 128);
  });
}

function start(args) {
  build(false);
  const named = (name) => args.some((a) => a === `--${name}` || a.startsWith(`--${name}=`));
  const configured = named('data-dir') || named('config-file') || 'ETCD_DATA_DIR' in process.env;
  const defaults = configured ? [] : ['--data-dir', join(root, 'data', 'default.etcd')];
  const env = { ...process.env, KV_START_BANNER: '1' };
  become(join(root, 'bin', 'etcd'), [...defaults, ...args], env);
}

/** The test runner builds by itself, so that it can report a failed build in its summary. */
function test(args) {
  ensureToolchain();
  become(nodeBin, [join(root, 'scripts', 'test', 'main.mjs'), ...args], toolchainEnv());
}

const [command, ...args] = process.argv.slice(2);
switch (command) {
  case 'start':
    start(args);
    break;
  case 'test':
    test(args);
    break;
  case 'build':
    build();
    break;
  case 'bench':
    build();
    become(nodeBin, [join(root, 'bench', 'dist', 'main.js'), ...args], toolchainEnv());
    break;
  case 'sim':
    build();
    become(nodeBin, [join(root, 'apps', 'sim', 'dist', 'main.js'), ...args], toolchainEnv());
    break;
  case 'operator':
    build();
    become(nodeBin, [join(root, 'apps/etcd/e2e/operator/main.ts'), ...args], toolchainEnv());
    break;
  case 'package':
    packageOptions(args);
    build();
    become(nodeBin, [join(root, 'scripts', 'package', 'main.mjs'), ...args], toolchainEnv());
    break;
  case 'site':
    siteOptions(args);
    build();
    become(nodeBin, [join(root, 'site', 'main.mjs'), ...args], toolchainEnv());
    break;
  case 'check-artifacts':
    checkOptions(args);
    build();
    become(nodeBin, [join(root, 'scripts', 'package', 'artifacts.mjs'), ...args], toolchainEnv());
    break;
  case 'check-arm64':
    if (arm64Options(args).from === undefined) build();
    else ensureToolchain();
    become(nodeBin, [join(root, 'scripts', 'emulation', 'arm64.mjs'), ...args], toolchainEnv());
    break;
  case 'check-systemd':
    if (systemdOptions(args).from === undefined) build();
    else ensureToolchain();
    become(nodeBin, [join(root, 'scripts', 'emulation', 'systemd.mjs'), ...args], toolchainEnv());
    break;
  case 'release':
    releaseOptions(args);
    ensureToolchain();
    become(nodeBin, [join(root, 'scripts', 'release', 'main.mjs'), ...args], toolchainEnv());
    break;
  default:
    process.stderr.write(
      'usage: node scripts/workspace.mjs start|test|build|bench|sim|operator|package|site|check-artifacts|check-arm64|check-systemd|release [arguments]\n',
    );
    process.exit(2);
}
