// Chooses the quarter of the release tier that a CI run takes. The whole tier does not fit into one run.
import { spawnSync } from 'node:child_process';
import { root } from '../toolchain.mjs';

export const QUARTERS = 4;

/**
 * Returns the number of the quarter, from 1, and the reason for it. The same commit always gets the same quarter, so a failure can be repeated.
 * @param {string | undefined} chosen The value of `KV_QUARTER`.
 * @param {string | undefined} commit
 */
export function chooseQuarter(chosen, commit) {
  if (chosen !== undefined && chosen !== '') {
    const number = Number(chosen);
    if (Number.isInteger(number) && number >= 1 && number <= QUARTERS) {
      return { number, reason: 'KV_QUARTER chose it' };
    }
    throw new Error(`KV_QUARTER must be a number from 1 to ${QUARTERS}, but is ${chosen}.`);
  }
  if (commit === undefined) return { number: 1, reason: 'there is no commit to choose one' };
  const short = commit.slice(0, 8);
  return { number: (parseInt(short, 16) % QUARTERS) + 1, reason: `commit ${short} chose it` };
}

/** Returns the hash of the commit that is checked out, or undefined outside of a git clone. */
export function currentCommit() {
  const { status, stdout } = spawnSync('git', ['rev-parse', 'HEAD'], { cwd: root });
  return status === 0 ? stdout.toString().trim() : undefined;
}
