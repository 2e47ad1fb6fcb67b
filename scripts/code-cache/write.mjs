// Writes the code cache beside a bundle. It holds the functions of a list that train.mjs has recorded.
import { spawnSync } from 'node:child_process';
import { readFileSync, writeFileSync } from 'node:fs';
import { join } from 'node:path';
import { functionsOf } from './functions.mjs';

export const listOf = (program) => join(import.meta.dirname, `${program}.txt`);

/** A program also runs without a cache, so a failure to compile is only reported. */
export function writeCodeCache(script, program) {
  const listed = new Set(readFileSync(listOf(program), 'utf8').split(/\r?\n/));
  const used = functionsOf(readFileSync(script, 'latin1')).filter(({ name }) => listed.has(name));
  writeFileSync(
    `${script}.used`,
    JSON.stringify(used.map(({ end }) => end - 1).sort((a, b) => a - b)),
  );
  const compiler = new URL('../../packages/cli/dist/compile-bundle.js', import.meta.url);
  const code = `(await import(${JSON.stringify(compiler)})).compileBundle(process.argv[1])`;
  // These flags fix the hashes of strings and the moments of collections. They are not among those that a cache must match.
  const args = ['--predictable', '--random-seed=1', '--input-type=module', '--eval', code, script];
  const env = { ...process.env, NODE_OPTIONS: '', NODE_V8_COVERAGE: '' };
  const { status } = spawnSync(process.execPath, args, { env, stdio: 'inherit' });
  if (status !== 0)
    process.stderr.write(`${script} has no code cache, so it starts more slowly.\n`);
}
