/** Goal: the program on the front page is `hello.ts`, and prints what its comments say. Method: run it against a real member. */
import { readFileSync } from 'node:fs';
import { join } from 'node:path';
import { Member, ROOT, run } from '@kv/harness';
import { expect, test } from 'vitest';
import { blockOf } from './scenarios.ts';

test("the README's program runs", async () => {
  const cwd = join(ROOT, 'examples');
  const code = readFileSync(join(cwd, 'hello.ts'), 'utf8');
  expect(blockOf(ROOT, 'ts')).toBe(code);
  await using member = await Member.start();
  const program = code.replace('127.0.0.1:2379', member.endpoint);
  const result = await run(
    process.execPath,
    ['--input-type=module-typescript', '--eval', program],
    { cwd },
  );
  const stdout = code
    .match(/(?<=\/\/ )\d+/g)
    ?.map((value) => `${value}\n`)
    .join('');
  expect(result).toMatchObject({ code: 0, stdout, stderr: '' });
});
