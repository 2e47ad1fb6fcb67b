// How the packaging programs run others, and the names of processors in the worlds that they pack for.
import { execFileSync } from 'node:child_process';
import { root } from '../toolchain.mjs';

/** What a program prints. One that fails ends this process with what it said. */
export function run(program, args, options = {}) {
  const defaults = { encoding: 'utf8', stdio: ['ignore', 'pipe', 'inherit'], maxBuffer: 1 << 26 };
  return execFileSync(program, args, { ...defaults, ...options });
}

/** By the name that Node uses: what Debian, Go and container images call the same processor. */
export const architectures = { x64: 'amd64', arm64: 'arm64' };

/** The time of all packed files. It is that of the commit, so that the same commit gives the same archives. */
export function commitSeconds() {
  const known = process.env.SOURCE_DATE_EPOCH;
  return Number(known ?? run('git', ['log', '-1', '--format=%ct'], { cwd: root }));
}

/** A tar archive of a folder that is the same, byte by byte, whoever makes it and when. `seconds`: the time of all files. */
export function archiveFolder(folder, target, seconds, names = ['.'], compress = true) {
  const uniform = ['--sort=name', '--owner=0', '--group=0', '--numeric-owner', '--format=gnu'];
  const packed = compress ? ['--use-compress-program=gzip -n'] : [];
  run('tar', [...uniform, `--mtime=@${seconds}`, ...packed, '-cf', target, '-C', folder, ...names]);
}
