/**
 * Reads and checks the certificates and keys of the command line before connecting, with Go's error messages
 * (crypto/tls X509KeyPair).
 */
import { X509Certificate, createPrivateKey, type KeyObject } from 'node:crypto';
import { errorOf } from '@kv/base/errors';
import { toText, type ByteString } from '@kv/cli';
import type { TlsOptions } from '@kv/client/raw';
import { pemOf, readPem, type PemBlock } from '@kv/rpc/tls';
import { refuseUtf16 } from '@kv/wire';
import { badArgs } from '../exit.js';
import { readFile, type TlsConfig } from './config.js';

/** What the client needs of the files. Throws `ExitError` for files that cannot be read or do not belong together. */
export async function readTls(tls: TlsConfig): Promise<TlsOptions> {
  const pair = tls.cert === '' ? undefined : await readPair(tls);
  const ca = tls.cacert === '' ? undefined : await readAuthorities(tls);
  return {
    ...(ca === undefined ? {} : { ca }),
    ...pair,
    ...(tls.serverName === '' ? {} : { serverName: toText(tls.serverName) }),
    insecureSkipVerify: tls.insecureSkipVerify,
  };
}

async function readPemFile(path: ByteString): Promise<Uint8Array> {
  const bytes = await readFile(path);
  try {
    refuseUtf16(bytes, path);
  } catch (error) {
    throw badArgs(errorOf(error).message);
  }
  return bytes;
}

interface KeyPair {
  readonly cert: Uint8Array;
  readonly key: Uint8Array;
}

async function readPair(tls: TlsConfig): Promise<KeyPair> {
  const pair = { cert: await readPemFile(tls.cert), key: await readPemFile(tls.key) };
  checkPair(pair);
  return pair;
}

/**
 * Every block must be a certificate, but a file without any blocks is accepted (etcd client/pkg/tlsutil NewCertPool).
 */
async function readAuthorities(tls: TlsConfig): Promise<Uint8Array> {
  const pem = await readPemFile(tls.cacert);
  for (const block of readPem(pem)) parseCertificate(block);
  return pem;
}

function checkPair(pair: KeyPair): void {
  const cert = parseCertificate(certificateBlock(readPem(pair.cert)));
  const key = parseKey(keyBlock(readPem(pair.key)));
  if (cert.checkPrivateKey(key)) return;
  throw badArgs(
    cert.publicKey.asymmetricKeyType === key.asymmetricKeyType
      ? 'tls: private key does not match public key'
      : 'tls: private key type does not match public key type',
  );
}

const isKey = ({ type }: PemBlock): boolean =>
  type === 'PRIVATE KEY' || type.endsWith(' PRIVATE KEY');
const isCertificate = ({ type }: PemBlock): boolean => type === 'CERTIFICATE';

function certificateBlock(blocks: readonly PemBlock[]): PemBlock {
  const found = blocks.find(isCertificate);
  if (found !== undefined) return found;
  const [first] = blocks;
  if (first === undefined) {
    throw badArgs('tls: failed to find any PEM data in certificate input');
  }
  throw badArgs(
    blocks.length === 1 && isKey(first)
      ? 'tls: failed to find certificate PEM data in certificate input, but did find a private key; PEM inputs may have been switched'
      : `tls: failed to find "CERTIFICATE" PEM block in certificate input after skipping PEM blocks of the following types: ${typesOf(blocks)}`,
  );
}

function keyBlock(blocks: readonly PemBlock[]): PemBlock {
  const found = blocks.find(isKey);
  if (found !== undefined) return found;
  const [first] = blocks;
  if (first === undefined) throw badArgs('tls: failed to find any PEM data in key input');
  throw badArgs(
    blocks.length === 1 && isCertificate(first)
      ? 'tls: found a certificate rather than a key in the PEM for the private key'
      : `tls: failed to find PEM block with type ending in "PRIVATE KEY" in key input after skipping PEM blocks of the following types: ${typesOf(blocks)}`,
  );
}

/** As Go prints a list of texts. */
function typesOf(blocks: readonly PemBlock[]): ByteString {
  return `[${blocks.map(({ type }) => type).join(' ')}]`;
}

function parseCertificate({ type, bytes }: PemBlock): X509Certificate {
  try {
    return new X509Certificate(pemOf(type, bytes));
  } catch (cause) {
    throw badArgs('x509: malformed certificate', { cause });
  }
}

function parseKey({ type, bytes }: PemBlock): KeyObject {
  try {
    return createPrivateKey(pemOf(type, bytes));
  } catch (cause) {
    throw badArgs('tls: failed to parse private key', { cause });
  }
}
