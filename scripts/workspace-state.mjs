// What the root commands need to know of the workspace: whether a step must run again, and what the tests counted.
import { createHash } from 'node:crypto';
import { existsSync, readFileSync, readdirSync, lstatSync } from 'node:fs';
import { join, relative } from 'node:path';

const skippedDirs = new Set(['node_modules', 'dist', 'test-results', '.turbo', 'data', 'gen']);

/** All files below `dir` that may influence a build, as paths; folders that only hold results are left out. */
function* filesBelow(dir) {
  for (const entry of readdirSync(dir, { withFileTypes: true })) {
    if (skippedDirs.has(entry.name)) continue;
    const path = join(dir, entry.name);
    if (entry.isDirectory()) yield* filesBelow(path);
    else yield path;
  }
}

/** Directories of all workspace packages, relative to `root`. */
export function packageDirs(root) {
  const groups = ['packages', 'apps'].flatMap((group) =>
    existsSync(join(root, group)) ? readdirSync(join(root, group)).map((d) => join(group, d)) : [],
  );
  return ['proto', 'bench', 'tidy', ...groups].filter((d) =>
    existsSync(join(root, d, 'package.json')),
  );
}

/**
 * A digest of what a step depends on. `install`: the manifests and the lockfile. `build`: those, and path, size and
 * modification time of every source file (content would be slower and turbo looks at content itself).
 */
export function fingerprintOf(root, what) {
  const hash = createHash('sha256');
  const dirs = packageDirs(root);
  const manifests = ['package.json', 'pnpm-lock.yaml', 'pnpm-workspace.yaml'].concat(
    dirs.map((d) => join(d, 'package.json')),
  );
  for (const file of manifests) hash.update(readFileSync(join(root, file)));
  if (what === 'build') {
    for (const file of [join(root, 'tsconfig.base.json'), join(root, 'turbo.json')]) {
      hash.update(readFileSync(file));
    }
    for (const dir of dirs) {
      // A dist removed by hand must be built again.
      hash.update(`${dir} ${existsSync(join(root, dir, 'dist'))}`);
      for (const file of [...filesBelow(join(root, dir))].sort()) {
        const { size, mtimeMs } = lstatSync(file);
        hash.update(`${relative(root, file)} ${size} ${mtimeMs}\n`);
      }
    }
  }
  return hash.digest('hex');
}

/**
 * Adds up the result files that each package's vitest left behind (turbo restores them from its cache). `failures` has the name and the
 * message of each thing that failed.
 */
export function sumTestResults(root) {
  const sum = { passed: 0, skipped: 0, failures: [] };
  for (const dir of packageDirs(root)) {
    const file = join(root, dir, 'test-results', 'vitest.json');
    if (!existsSync(file)) {
      const manifest = JSON.parse(readFileSync(join(root, dir, 'package.json'), 'utf8'));
      // A package whose tests could not even start must not look like success.
      if (manifest.scripts?.test !== undefined) {
        sum.failures.push({ name: dir, message: 'its tests left no result' });
      }
      continue;
    }
    const result = JSON.parse(readFileSync(file, 'utf8'));
    sum.passed += result.numPassedTests;
    sum.skipped += result.numPendingTests + result.numTodoTests;
    sum.failures.push(...result.testResults.flatMap((each) => failuresOf(each, root)));
  }
  return sum;
}

function failuresOf(fileResult, root) {
  const path = relative(root, fileResult.name);
  const tests = fileResult.assertionResults.filter(({ status }) => status === 'failed');
  // A file that fails to load has no failed test in it.
  if (fileResult.status === 'failed' && tests.length === 0) {
    return [{ name: path, message: fileResult.message }];
  }
  return tests.map(({ fullName, failureMessages }) => ({
    name: `${path}: ${fullName}`,
    message: failureMessages.join('\n'),
  }));
}

const messageLinesMax = 8;

/** The end of a run. It repeats what failed: that was printed among all other packages, and often only the end of a log is kept. */
export function summaryOf({ passed, skipped, failures }) {
  const lines = failures.flatMap(({ name, message }) => [
    `FAIL ${name}`,
    ...message.split('\n', messageLinesMax).map((line) => `  ${line}`),
  ]);
  const skips = skipped > 0 ? `, ${skipped} skipped` : '';
  return [...lines, `${passed} passed, ${failures.length} failed${skips}`, ''].join('\n');
}
