/** Goal: the reference describes every error of the wire and of the client. With `KV_UPDATE_DOCS=1` the tests rewrite the page. */
import { readFileSync } from 'node:fs';
import { GrpcCode, wireErrors } from '@kv/proto/errors';
import { test } from 'vitest';
import { checkDescribedTable, code } from '../../../../scripts/test/reference-page.mjs';

const STATUS_NAMES = new Map<number, string>(
  Object.entries(GrpcCode).map(([name, value]) => [
    value,
    name.replace(/[A-Z]/g, '_$&').toUpperCase(),
  ]),
);

/** Returns the members of a union of string literals. Such a type has no value at run time, so this reads its source. */
function membersOf(type: string, path: string): readonly string[] {
  const source = readFileSync(new URL(path, import.meta.url), 'utf8');
  const union = new RegExp(`type ${type} =(.*?');\n`, 's').exec(source)?.[1] ?? '';
  return union.match(/(?<=\| ')\w+/g) ?? [];
}

test('describes every error of the wire', () => {
  const rows = Object.entries(wireErrors).map(([key, error]) => [
    code(key),
    code(error.message),
    code(STATUS_NAMES.get(error.code) ?? ''),
  ]);
  checkDescribedTable('errors', 'server', ['Code', 'Message', 'gRPC status', 'What to do'], rows);
});

test('describes every error code of the client', () => {
  const rows = [
    ...membersOf('ClientErrorCode', '../../src/calls/errors.ts'),
    ...membersOf('ConnectionErrorCode', '../../../rpc/src/client/connection-error.ts'),
  ].map((name) => [code(name)]);
  checkDescribedTable('errors', 'client', ['Code', 'Meaning, and what to do'], rows);
});
