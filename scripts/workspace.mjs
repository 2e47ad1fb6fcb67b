// The root commands, for a machine that has only git, npm and Node >= 20. Each one installs and builds first, if anything has changed.
//   npm start [-- flags]       runs one member on 127.0.0.1:2379
//   npm run build              only installs and builds
//   npm test                   runs the quick tests; test:slow, test:all, check and verify run more (see test/main.mjs)
//   npm run bench              compares our speed with etcd's
//   npm run sim [-- flags]     simulates a cluster from a seed
//   npm run operator [-- ...]  lets a careless operator loose on real members
//   npm run soak [-- flags]    looks for anything that grows in an hour of steady work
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
import { isWindows } from './platforms.mjs';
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
  if (isWindows) {
    // The console sends these to the child too. `kill` would terminate it at once, before it has stopped cleanly.
    for (const signal of ['SIGINT', 'SIGBREAK', 'SIGHUP']) process.on(signal, () => undefined);
  } else {
    for (const signal of ['SIGINT', 'SIGTERM', 'SIGHUP', 'SIGQUIT'])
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
  const [program, ...first] = isWindows
    ? [nodeBin, join(root, 'apps/etcd/dist/main.js')]
    : [join(root, 'bin', 'etcd')];
  become(program, [...first, ...defaults, ...args], env);
}

/** Runs a script with the toolchain's Node, after `prepare` has checked the arguments and installed or built what the script needs. */
const script = (path, prepare) => (args) => {
  prepare(args);
  become(nodeBin, [join(root, path), ...args], toolchainEnv());
};

/** Checks the arguments before it builds, so that a mistake is reported at once. */
const built = (check) => (args) => {
  check?.(args);
  ensureToolchain();
  build();
};

/** With `--from`, the artifacts exist already and nothing is built. */
const emulated = (options) => (args) => {
  const { from } = options(args);
  ensureToolchain();
  if (from === undefined) build();
};

const COMMANDS = {
  start,
  // The test runner builds by itself, so that it can report a failed build in its summary.
  test: script('scripts/test/main.mjs', () => ensureToolchain()),
  build: () => build(),
  bench: script('bench/dist/main.js', built()),
  sim: script('tests/simulator/dist/command/main.js', built()),
  operator: script('tests/operator/main.ts', built()),
  soak: script('tests/soak/main.ts', built()),
  package: script('scripts/package/main.mjs', built(packageOptions)),
  site: script('scripts/site/main.mjs', built(siteOptions)),
  'check-artifacts': script('scripts/package/artifacts.mjs', built(checkOptions)),
  'check-arm64': script('scripts/emulation/arm64.mjs', emulated(arm64Options)),
  'check-systemd': script('scripts/emulation/systemd.mjs', emulated(systemdOptions)),
  release: script('scripts/release/main.mjs', (args) => {
    releaseOptions(args);
    ensureToolchain();
  }),
};

const [command, ...args] = process.argv.slice(2);
if (!Object.hasOwn(COMMANDS, command)) {
  const names = Object.keys(COMMANDS).join('|');
  process.stderr.write(`usage: node scripts/workspace.mjs ${names} [arguments]\n`);
  process.exit(2);
}
try {
  COMMANDS[command](args);
} catch (error) {
  process.stderr.write(`${error.message}\n`);
  process.exit(1);
}
