/** Command lines of `undo --namespace` that are refused before it connects. */
import { expect, it } from 'vitest';
import type { Io } from '../../src/io.js';
import { run } from '../../src/run.js';

it.each([
  ['--namespace= --to=5', '"" is not the name of a namespace'],
  ['--namespace=shop/web --to=5', 'is not the name of a namespace'],
  ['--namespace=shop', '--namespace needs --to'],
  ['--namespace=shop', '`kvctl log /registry/namespaces/shop`'],
  ['--namespace=shop --to=5 7', 'takes no arguments'],
  ['--namespace=shop --to=soon', '--to must be a revision'],
  ['--namespace=shop --to=5 --prefix=/a', 'cannot be combined with --prefix'],
  ['--namespace=shop --to=5 --exact-key=a', 'cannot be combined with --exact-key'],
  [
    '--namespace=shop --to=5 --kubernetes-prefix=none',
    'cannot be combined with --kubernetes-prefix=none',
  ],
  ['--namespace=shop --backup=', '--backup cannot be empty'],
  ['--namespace=shop --to=5 --history=1', '--history needs --backup'],
  ['--namespace=shop --to=5 --identity=key.txt', '--identity needs --backup'],
  ['--prefix=/a --to=5 --backup=b.db', 'need --namespace'],
])('refuses undo %s', async (words, message) => {
  let errors = '';
  const io: Partial<Io> = { stderr: (bytes) => (errors += bytes) };
  expect(await run(['undo', ...words.split(' ')], new Map(), io as Io)).toBe(128);
  expect(errors).toContain(message);
});
