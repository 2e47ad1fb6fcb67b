import { expect, it } from 'vitest';
import { CLIENT_PREFACE } from './frame.js';
import { isOperatorGreeting } from './operator-setting.js';

it.each([
  ['the setting', '000006040000000000f06b', true],
  ['another setting', '0000060400000000000002', false],
  ['no settings', '000000040000000000', false],
  ['another frame', 'ffffff010000000001', false],
])('decides on a greeting with %s as soon as it can', (_, hex, expected) => {
  const bytes = Buffer.concat([CLIENT_PREFACE, Buffer.from(hex, 'hex')]);
  for (let end = 0; end < bytes.length; end++)
    expect(isOperatorGreeting(bytes.subarray(0, end))).toBeUndefined();
  expect(isOperatorGreeting(bytes)).toBe(expected);
});
