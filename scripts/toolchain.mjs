// The Node and pnpm that this workspace builds and runs on, installed from npm into .toolchain/ when absent.
// Runs on any Node >= 20 and uses nothing but npm, so that a fresh clone needs only git, npm and some Node.
import { spawnSync } from 'node:child_process';
import {
  copyFileSync,
  existsSync,
  mkdirSync,
  readFileSync,
  rmSync,
  symlinkSync,
  writeFileSync,
} from 'node:fs';
import { delimiter, dirname, join } from 'node:path';
import { fileURLToPath } from 'node:url';
import { installInto, installNode } from './npm.mjs';
import { isWindows, nodeFileName, ownPlatform, PLATFORMS } from './platforms.mjs';

/** On a platform without a binary of Node, this version appears only in stamps and messages. */
export const NODE_VERSION = ownPlatform()?.nodeVersion ?? PLATFORMS[0].nodeVersion;
export const PNPM_VERSION = '12.31.0';

export const root = join(dirname(fileURLToPath(import.meta.url)), '..');
const toolchainDir = join(root, '.toolchain');
const modules = join(toolchainDir, 'node_modules');
const stampFile = join(toolchainDir, 'stamp');
const pinnedStamp = `node ${NODE_VERSION} pnpm ${PNPM_VERSION} ${process.platform}-${process.arch}\n`;
/** This stamp names the machine's Node, so the toolchain is installed again when the user switches to another. */
const fallbackStamp = `${pinnedStamp}replaced by ${process.version}\n`;

export const nodeBin = join(modules, 'node', 'bin', nodeFileName());
export const pnpmScript = join(modules, 'pnpm', 'bin', 'pnpm.mjs');

/** What the machine's Node must be where it replaces the pinned one. */
const MAJOR_MIN = 26;

/** A Node that crashes may wait for a debugger or a dialog instead of exiting. */
const PROBE_MS_MAX = 60_000;

function checkFloor() {
  if (Number.parseInt(process.versions.node, 10) >= MAJOR_MIN) return;
  throw new Error(
    `The workspace's own Node does not run on this machine, and Node ${process.versions.node} is too old to replace it. ` +
      `This command needs Node ${MAJOR_MIN} or newer. Install it, put it first on the PATH, and run the command again.`,
  );
}

/** Installs the pinned Node. Returns the reason if this machine cannot run it. */
function installPinnedNode() {
  if (installNode(join(modules, 'node'), NODE_VERSION) === undefined)
    return 'npm has no binary of it for this platform';
  // `--version` would succeed without starting V8.
  const { status, signal, error, stderr } = spawnSync(nodeBin, ['--eval', '0'], {
    encoding: 'utf8',
    timeout: PROBE_MS_MAX,
  });
  if (status === 0) return undefined;
  return error?.message ?? /\w.*/.exec(stderr)?.[0] ?? `it exited with ${signal ?? status}`;
}

/** Puts the machine's Node in the place of the pinned one, where the launchers look for it. */
function adoptMachineNode() {
  rmSync(join(modules, 'node'), { recursive: true, force: true });
  checkFloor();
  process.stderr.write(`Using this machine's Node ${process.versions.node} instead.\n`);
  mkdirSync(dirname(nodeBin), { recursive: true });
  // An ordinary user of Windows may not create symbolic links. Elsewhere, a copy might not find its shared libraries.
  (isWindows ? copyFileSync : symlinkSync)(process.execPath, nodeBin);
}

function install() {
  process.stderr.write(
    `Installing Node ${NODE_VERSION} and pnpm ${PNPM_VERSION} into .toolchain ...\n`,
  );
  rmSync(toolchainDir, { recursive: true, force: true });
  // pnpm comes first, because its install script must not find a Node that does not run.
  installInto(toolchainDir, [`pnpm@${PNPM_VERSION}`]);
  const problem = installPinnedNode();
  if (problem !== undefined) {
    process.stderr.write(`Node ${NODE_VERSION} does not run here: ${problem}\n`);
    adoptMachineNode();
  }
  if (!isWindows) symlinkSync('../node/bin/node', join(modules, '.bin', 'node'));
  writeFileSync(stampFile, problem === undefined ? pinnedStamp : fallbackStamp);
}

const readStamp = () =>
  [stampFile, nodeBin].every((path) => existsSync(path)) ? readFileSync(stampFile, 'utf8') : '';

/** Installs the toolchain unless the stamp says that it is there, which takes about ten seconds. Throws if no suitable Node runs here. */
export function ensureToolchain() {
  if (![pinnedStamp, fallbackStamp].includes(readStamp())) install();
}

/** The environment in which everything of the workspace runs: our Node first on PATH. */
export function toolchainEnv() {
  return {
    ...process.env,
    // Windows spells it `Path`. Of two names that differ only in case, Node passes on the first in sort order, which is this one.
    PATH: [dirname(nodeBin), join(modules, '.bin'), process.env.PATH ?? ''].join(delimiter),
    TURBO_TELEMETRY_DISABLED: '1',
    DO_NOT_TRACK: '1',
  };
}

/**
 * Returns the command that runs a tool of the workspace. On Windows its launcher is a batch file, which pnpm can start and Node cannot.
 * @type {(name: string) => string[]}
 */
export const toolCommand = (name) =>
  isWindows ? [nodeBin, pnpmScript, 'exec', name] : [join(root, 'node_modules', '.bin', name)];
