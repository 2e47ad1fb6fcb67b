/**
 * Tests that callers are identified by etcd's rules: by a token first, and otherwise by the name in a client
 * certificate.
 */
import { expect, it } from 'vitest';
import { metadataOf } from '../../testing/fake-calls.js';
import { Identities, type Identity } from './identities.js';
import { NOTHING_TO_CANCEL, type Tokens } from './tokens.js';

const tokens: Tokens = {
  newPrefix: () => '',
  issue: () => Promise.resolve(''),
  find: (token, then) => {
    then(token === 'good' ? { use: () => ({ user: 'tom', authRevision: 3 }) } : undefined);
    return NOTHING_TO_CANCEL;
  },
};

function identify(
  metadata: Readonly<Record<string, string>>,
  commonName: string | undefined,
  clientCertAuth = true,
): Identity | undefined {
  let found: Identity | undefined;
  const peer = { address: '10.0.0.1:1', ...(commonName === undefined ? {} : { commonName }) };
  const identities = new Identities({ auth: { revision: 5 }, tokens, clientCertAuth });
  identities.find({ metadata: metadataOf(metadata), peer }, (identity) => {
    found = identity;
  });
  return found;
}

it('a certificate names its user', () => {
  expect(identify({}, 'cert')).toEqual({ user: 'cert', authRevision: 5 });
  expect(identify({}, undefined)).toBe('userEmpty');
});

it('a token counts more than a certificate, also a bad one', () => {
  expect(identify({ token: 'good' }, 'cert')).toEqual({ user: 'tom', authRevision: 3 });
  expect(identify({ authorization: 'Bearer bad' }, 'cert')).toBe('invalidAuthToken');
});

it('a certificate names nobody where none is demanded, or where it is that of a gateway', () => {
  expect(identify({}, 'cert', false)).toBe('userEmpty');
  expect(identify({ 'grpcgateway-accept': '*/*' }, 'cert')).toBe('userEmpty');
});
