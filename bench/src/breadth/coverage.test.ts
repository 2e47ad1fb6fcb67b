/** Goal: nothing that users can call lacks a row. Method: compare the rows' requests with the API's descriptors and the reference pages. */
import { enumNumbers, messageFields, type FieldDescriptor } from '@kv/proto/descriptors';
import { describe, expect, it } from 'vitest';
import { METHOD_ROWS, ROWS } from './all-rows.js';
import { METHODS, nameOf } from './api.js';
import { Data } from './data.js';
import { commandsOf, GATEWAY_ROUTES, KV_PARAMETERS } from './manual.js';
import { HTTP_KEY_SPECS } from './rows/http-keys.js';
import { OMITTED_KVCTL } from './rows/kvctl.js';
import { OMITTED_KVUTL } from './rows/kvutl.js';
import { titleOf, type Facts, type Interface } from './stage.js';

const facts: Facts = {
  size: 1000,
  data: new Data(1),
  prefix: '/run/',
  firstId: 1n,
  revision: 3n,
  oldRevision: 2n,
  unusedPeerUrl: () => 'http://127.0.0.1:1',
  found: [1n],
};

/** Adds each field of the message and of those in it, and each value of an enum. */
function addOptions(type: string, options: Set<string>): void {
  for (const field of messageFields[type] ?? []) {
    const name = `${type}.${field.name}`;
    if (options.has(name)) continue;
    options.add(name);
    if (field.type === 'message') addOptions(field.of ?? '', options);
    if (field.type === 'enum')
      for (const value of Object.values(enumNumbers[field.of ?? ''] ?? {}))
        options.add(`${name}=${value}`);
  }
}

/** Returns the values that the message gives the field. A default counts only for an enum, or as the member of a oneof. */
function valuesOf(message: object, field: FieldDescriptor): unknown[] {
  if (field.oneof !== undefined) {
    const members = Object.values(message) as ({ $case?: string; value: unknown } | undefined)[];
    return members.filter((member) => member?.$case === field.jsonName).map((m) => m?.value);
  }
  const value = (message as Record<string, unknown>)[field.jsonName];
  if (Array.isArray(value)) return value;
  const isSet = value instanceof Uint8Array ? value.length > 0 : Boolean(value);
  return isSet || field.type === 'enum' ? [value] : [];
}

function deleteUsed(type: string, message: object, options: Set<string>): void {
  for (const field of messageFields[type] ?? []) {
    for (const value of valuesOf(message, field)) {
      options.delete(`${type}.${field.name}`);
      if (field.type === 'enum') options.delete(`${type}.${field.name}=${String(value)}`);
      if (field.type === 'message') deleteUsed(field.of ?? '', value as object, options);
    }
  }
}

const subjectsOf = (name: Interface): string[] =>
  ROWS.filter((row) => row.interface === name).map(({ subject }) => subject);

describe('the suite breadth', () => {
  it('has a row for every method', () => {
    expect(new Set(subjectsOf('gRPC'))).toEqual(new Set(METHODS.map(nameOf)));
  });

  it('has a row for every option of a request', () => {
    const options = new Set<string>();
    for (const { request } of METHODS) addOptions(request.name, options);
    expect(options).toContain('etcdserverpb.Compare.target=4');
    for (const row of METHOD_ROWS) {
      for (const request of row.requests(facts))
        deleteUsed(row.method.request.name, request as object, options);
    }
    expect([...options]).toEqual([]);
  });

  it('calls every route of the gateway, unless the method needs a process of its own', () => {
    const missing = METHODS.filter(({ path }) => GATEWAY_ROUTES.has(path))
      .map(nameOf)
      .filter((name) => !subjectsOf('gateway').includes(name));
    expect(missing.toSorted()).toEqual([
      'Cluster.MemberPromote',
      'Follow.Compare',
      'Follow.Status',
      'Maintenance.MoveLeader',
    ]);
  });

  it('uses every parameter of /kv/', () => {
    const queries = HTTP_KEY_SPECS.map(({ path }) => path(facts, 0).split('?')[1]);
    const used = queries.flatMap((query) => [...new URLSearchParams(query).keys()]);
    expect(new Set(used)).toEqual(new Set(KV_PARAMETERS));
  });

  it.each([
    ['kvctl', OMITTED_KVCTL],
    ['kvutl', OMITTED_KVUTL],
  ] as const)('has a row or a reason for every command of %s', (tool, omitted) => {
    const commands = commandsOf(tool).map((name) => name.replace(/^cluster .*/, 'cluster'));
    expect(new Set([...subjectsOf(tool), ...Object.keys(omitted)])).toEqual(new Set(commands));
  });

  it('gives every row a name of its own', () => {
    const titles = ROWS.map(titleOf);
    expect(titles.filter((title, n) => titles.indexOf(title) !== n)).toEqual([]);
  });
});
