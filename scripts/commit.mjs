// Records the commit beside the built programs, which print it. This happens after the build, so that a new commit compiles nothing again.
import { spawnSync } from 'node:child_process';
import { existsSync, readFileSync, rmSync, writeFileSync } from 'node:fs';
import { join } from 'node:path';

/** The packages that print a version. */
const PACKAGES = ['apps/etcd', 'packages/ctl', 'apps/etcdutl'];
/** Git's own abbreviation depends on the clone, and two builds of one commit must give the same bytes. */
const DIGITS = 8;

/** @type {(root: string) => string | undefined} */
export function commitOf(root) {
  // Unpacked sources may lie inside another project's clone, whose commit git would report.
  if (!existsSync(join(root, '.git'))) return undefined;
  const git = (...args) => spawnSync('git', args, { cwd: root, encoding: 'utf8' });
  const head = git('rev-parse', 'HEAD');
  if (head.status !== 0) return undefined;
  const isClean = git('diff', '--quiet', 'HEAD', '--').status === 0;
  return head.stdout.slice(0, DIGITS) + (isClean ? '' : '-dirty');
}

/** @param {string} root The folder of a built workspace. */
export function recordCommit(root) {
  const commit = commitOf(root);
  for (const file of PACKAGES.map((dir) => join(root, dir, 'dist', 'commit.txt'))) {
    if (commit === (existsSync(file) ? readFileSync(file, 'utf8') : undefined)) continue;
    try {
      if (commit === undefined) rmSync(file);
      else writeFileSync(file, commit);
    } catch (error) {
      // A user may start a workspace that somebody else has built. The record of that build is still true.
      if (!['EACCES', 'EPERM', 'EROFS'].includes(error.code)) throw error;
    }
  }
}
