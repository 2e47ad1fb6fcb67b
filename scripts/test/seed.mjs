// Chooses the seed and the effort of a test command. tests/harness/src/campaign.ts says what the tests do with them.
import { createHash, randomInt } from 'node:crypto';
import { globSync, readFileSync } from 'node:fs';
import { join } from 'node:path';

const SEED_MAX = 100_000_000;
const EFFORT_OF_ALL = 3;
const SOURCES = ['{apps,packages}/*/src/**/*.{ts,tsx}', 'proto/{etcd,grpc}/**/*.proto'];
const NOT_PRODUCT = /\.test\.tsx?$|\/src\/(.*\/)?testing\//;

/** Returns a seed that changes with the product's source, and with nothing else. So a change of tests or of the manual repeats the last run. */
export function seedOfSource(root) {
  const hash = createHash('sha256');
  const paths = globSync(SOURCES, { cwd: root }).map((path) => path.replaceAll('\\', '/'));
  for (const path of paths.filter((each) => !NOT_PRODUCT.test(each)).sort()) {
    hash.update(`${path}\0`).update(readFileSync(join(root, path)));
  }
  return 1 + (hash.digest().readUInt32BE() % SEED_MAX);
}

/**
 * Sets `KV_SEED` and `KV_EFFORT` in `env` for this command, unless they are set already. Returns the command line that repeats the run, or
 * undefined for a command that keeps the fixed seeds.
 */
export function chooseSeed(command, args, env, root) {
  const script = { slow: 'test:slow', verify: 'verify', all: 'test:all' }[command];
  if (script === undefined) return undefined;
  env['KV_SEED'] ||= String(command === 'all' ? randomInt(1, SEED_MAX) : seedOfSource(root));
  env['KV_EFFORT'] ||= String(command === 'all' ? EFFORT_OF_ALL : 1);
  const rest = command === 'verify' || args.length === 0 ? [] : ['--', ...args.map(quoted)];
  const settings = [`KV_SEED=${env['KV_SEED']}`, `KV_EFFORT=${env['KV_EFFORT']}`];
  return [...settings, 'npm run', script, ...rest].join(' ');
}

const quoted = (text) => (/^[\w./=-]+$/.test(text) ? text : `'${text.replaceAll("'", "'\\''")}'`);
