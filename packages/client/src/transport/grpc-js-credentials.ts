/** Credentials with which grpc-js judges a server's certificate as the built-in transport does. */
import * as grpc from '@grpc/grpc-js';
import { once } from 'node:events';
import { readFileSync } from 'node:fs';
import { isIP } from 'node:net';
import * as tls from 'node:tls';
import { TrustedAuthorities, connectVerified, systemAuthorities } from '@kv/rpc/tls';

/** Includes the CAs that grpc-js would use by itself. */
function defaultAuthorities(): TrustedAuthorities {
  const file = process.env['GRPC_DEFAULT_SSL_ROOTS_FILE_PATH'];
  if (file) return new TrustedAuthorities(readFileSync(file));
  const ofNode = tls.getCACertificates('default');
  return new TrustedAuthorities(...new Set([...systemAuthorities(), ...ofNode]));
}

/**
 * grpc-js has no option to verify a chain, so this replaces the step that wraps a connection in TLS. A version of grpc-js that skips the
 * replacement still verifies the server, by OpenSSL's rules.
 */
export function verifyingCredentials(
  name: string,
  { ca, key, cert }: Readonly<Record<'ca' | 'key' | 'cert', Buffer | null>>,
): grpc.ChannelCredentials {
  const credentials = grpc.credentials.createSsl(ca, key, cert, {
    rejectUnauthorized: true,
    checkServerIdentity: (_host, certificate) => tls.checkServerIdentity(name, certificate),
  });
  const ciphers = process.env['GRPC_SSL_CIPHER_SUITES'];
  const options = {
    ca: ca ?? [],
    ...(key !== null && cert !== null && { key, cert }),
    ...(ciphers !== undefined && { ciphers }),
    ...(isIP(name) === 0 && { servername: name }),
    authorities: ca === null ? defaultAuthorities() : new TrustedAuthorities(ca),
    verifiedName: name,
    ALPNProtocols: ['h2'],
  };
  const create = credentials._createSecureConnector.bind(credentials);
  credentials._createSecureConnector = (...parameters) => {
    const connector = create(...parameters);
    connector.connect = async (plain) => {
      const socket = connectVerified({ ...options, socket: plain });
      // An alert can arrive before grpc-js listens. It then sees the connection close.
      socket.on('error', () => undefined);
      await once(socket, 'secureConnect');
      return { socket, secure: true };
    };
    return connector;
  };
  return credentials;
}
