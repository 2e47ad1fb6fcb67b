/** `txn`: what it reads from standard input, good and bad. */
import type { Invocation } from '../runner.js';
import { args, call, FORMATS } from './words.js';

function txn(lines: readonly string[], more: readonly string[] = []): Invocation {
  const stdin = lines.map((line) => `${line}\n`).join('');
  return args(['txn', ...more], { stdin });
}

const WHOLE_TXN = [
  'mod("foo") > "0"',
  'value("foo") != "nothing"',
  '',
  'put foo "t\\x41\\u20ac"',
  "get foo -w 'json'",
  'get foo',
  'del nothing --prev-kv',
  'put other \'single "quoted"\' --prev-kv',
  '',
  'get foo',
  '',
];
const goodTxn = WHOLE_TXN.filter((line) => !line.includes('-w'));

export const transactions: readonly Invocation[] = [
  call('put foo bar'),
  ...FORMATS.map((format) => txn(goodTxn, ['-w', format])),
  txn(goodTxn, ['-i']),
  txn(goodTxn, ['--hex']),
  txn(WHOLE_TXN),
  txn(['ver("foo") = "1000"', '', 'get foo', '', 'get foo', '']),
  txn(['c("nothing") = "0"', 'create("nothing") < "1"', '', '', '', '']),
  txn(['version("nothing") = "0"', '', '', '']),
  txn(['val("foo") < "zzz" trailing words', '', 'g foo', '', '']),
  txn(['val("foo") = "x"', '', 'get foo', '']),
  txn(['']),
  txn([]),
  txn(['foo', '']),
  txn(['size("foo") = "1"', '', '', '']),
  txn(['mod("foo") = 1', '', '', '']),
  txn(['mod("foo" = "1"', '', '', '']),
  txn(['mod(foo) = "1"', '', '', '']),
  txn(['mod("foo") = "x"', '', '', '']),
  txn(['mod("foo") = "99999999999999999999"', '', '', '']),
  txn(['mod(`foo`) > `0`', '', '', '']),
  txn(['', 'get', '', '']),
  txn(['', 'put k', '', '']),
  txn(['', 'fly k', '', '']),
  txn(['', 'get k --bogus', '', '']),
  txn(['', 'get k --order=x', '', '']),
  txn(['', 'del a b --range', '', '']),
  txn(['', 'put a "bad \\q escape"', '', '']),
  txn(['', 'put a "unterminated', '', '']),
  txn(['', 'put a 1', 'put a 2', '', '']),
  call('txn extra'),
];
