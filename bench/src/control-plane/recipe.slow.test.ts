/** Goal: the benchmark gives our members the whole recipe, and etcd all that it has of it. Method: the help of the real programs. */
import { argumentOf, recipeSettings } from '@kv/base/recipe';
import { DAEMON, etcdPath, need, needs, run } from '@kv/harness';
import { expect, test } from 'vitest';
import { etcdFlags, recipeFlags } from './recipe.js';

const tls = { certFile: 'cert', keyFile: 'key', authorityFile: 'ca' };
const RECIPE = recipeSettings({
  ...tls,
  caFile: 'ca',
  backup: { target: 'backup', recipient: 'KEY' },
});

async function setUp(program: string): Promise<{ help: string; flags: string[] }> {
  const { stdout, stderr } = await run(program, ['--help']);
  const help = stdout + stderr;
  const flags = await recipeFlags({ help, tls, backupDir: 'backup' });
  return { help, flags: flags.map((flag) => flag.replace(/age1\w+/, 'KEY')) };
}

test('our members get the whole recipe', async () => {
  expect((await setUp(DAEMON)).flags).toEqual(RECIPE.map(argumentOf));
});

test('etcd gets the settings that it has', needs(need.etcd()), async () => {
  const { help, flags } = await setUp(etcdPath());
  expect(flags).toEqual(RECIPE.filter(({ flag }) => help.includes(`--${flag} `)).map(argumentOf));
  const { help: ours } = await setUp(DAEMON);
  expect(await etcdFlags({ help: ours, tls, backupDir: 'backup' })).toEqual(flags);
  expect(flags).toContain('--auto-compaction-retention=1h');
});
