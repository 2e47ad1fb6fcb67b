// The checks of `npm run check`. Each is a command that runs in the root, or a task of turbo that runs in every package.
import { nodeBin, toolCommand } from '../toolchain.mjs';

/** These wait for no timer and read nothing that a test writes, so they can run in the background. The longest come first. */
const STATIC = {
  types: 'turbo',
  lint: toolCommand('oxlint'),
  'released-types': [nodeBin, 'tests/compatibility/types.mjs', 'check', '.'],
  licences: [nodeBin, 'scripts/check-licences.mjs'],
  format: [...toolCommand('oxfmt'), '--check'],
};
/** Packing writes to folders that tests also use, so no test runs beside these. */
const ARTIFACTS = {
  'released-data': ['bash', 'tests/compatibility/data.sh', 'check', '.'],
  tarball: 'turbo',
  archive: [nodeBin, 'scripts/package/check.mjs'],
};

export const CHECKS = { ...STATIC, ...ARTIFACTS };
export const STATIC_CHECKS = Object.keys(STATIC);
export const ARTIFACT_CHECKS = Object.keys(ARTIFACTS);

const hasWord = (name, word) => name === word || name.split(/[:-]/).includes(word);

/**
 * Returns the checks that have one of these words in their name, or all checks if there is no word.
 * @param {readonly string[]} words
 */
export function namedChecks(words) {
  const all = Object.keys(CHECKS);
  const unknown = words.find((word) => !all.some((name) => hasWord(name, word)));
  if (unknown !== undefined)
    throw new Error(
      `No check has the word "${unknown}" in its name. The checks: ${all.join(', ')}`,
    );
  return all.filter((name) => words.length === 0 || words.some((word) => hasWord(name, word)));
}
