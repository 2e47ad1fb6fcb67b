/** Goal: the parser of `NAME=value` files trims values, and takes linear time. A quadratic one would need half an hour here. */
import { expect, it } from 'vitest';
import { parseVariables } from './variables-file.js';

it('reads a million spaces around and inside a value', () => {
  const spaces = ' '.repeat(1_000_000);
  const variables = parseVariables(
    ['', 'A', '=', 'a', 'b', '\n', 'B=', ''].join(spaces),
    'etcd.env',
  );
  expect([variables.get('A') === `a${spaces}b`, variables.get('B')]).toEqual([true, '']);
  expect(() => parseVariables(`A=${spaces}"a${spaces}\rb`, 'etcd.env')).toThrow('etcd.env, line 1');
});
