/** Reads a member's folder as it has arrived on a machine, and checks that it is complete. */
import { createPrivateKey, X509Certificate } from 'node:crypto';
import { existsSync } from 'node:fs';
import { SocketAddress } from 'node:net';
import { join } from 'node:path';
import { errorOf } from '@kv/base';
import { readRevocationLists } from '@kv/rpc/tls';
import { failure } from '../../utility.js';
import { parseEnv } from '../model/env-file.js';
import { fileNamedBy, type MemberCopy, type PendingFiles } from '../model/member-copy.js';
import {
  MANIFEST_FILE,
  namesInSetting,
  parseManifest,
  type MemberManifest,
} from '../model/member-folder.js';
import { requireMerged } from '../model/merge.js';
import { configOf, type Settings } from '../model/settings.js';
import { readIfPresent } from './files.js';

/** The files of a member's folder, by their paths in it. */
export interface FolderReader {
  read(name: string): Buffer | undefined;
  has(name: string): boolean;
}

export const onDisk = (folder: string, pending: PendingFiles = new Map()): FolderReader => ({
  read: (name) => (pending.has(name) ? pending.get(name) : readIfPresent(join(folder, name))),
  has: (name) =>
    pending.has(name) ? pending.get(name) !== undefined : existsSync(join(folder, name)),
});

export function readManifestIn(
  folder: string,
  reader: FolderReader = onDisk(folder),
): MemberManifest | undefined {
  const path = join(folder, MANIFEST_FILE);
  const text = reader.read(MANIFEST_FILE)?.toString();
  return text === undefined ? undefined : parseManifest(text, path);
}

export function readMemberCopy(folder: string, reader: FolderReader = onDisk(folder)): MemberCopy {
  const manifest = readManifestIn(folder, reader);
  if (manifest === undefined) {
    throw failure(
      `${folder} is not the folder of a member, because it has no ${MANIFEST_FILE}. Name a folder that "kvutl cluster init" has written, such as DIR/m1`,
    );
  }
  const inner = join(folder, manifest.name);
  if (reader.has(`${manifest.name}/${MANIFEST_FILE}`)) {
    throw failure(
      `${inner} is a second copy inside the first, so ${folder} probably has old files. "cp -r" and "scp -r" do that if their target exists. ` +
        `Delete ${inner}, and copy the folder again with its parent as the target, as in "scp -r DIR/${manifest.name} HOST:"`,
    );
  }
  if (manifest.isRemoved) throw failure(`${manifest.name} was removed from its cluster`);
  const incomplete = (what: string): Error =>
    failure(`${folder} is incomplete: ${what}. Copy the whole folder again`);
  const text = reader.read('etcd.env')?.toString();
  if (text === undefined) throw incomplete('etcd.env is missing');
  requireMerged(text, join(folder, 'etcd.env'));
  const settings = parseEnv(text, join(folder, 'etcd.env'));
  if (configOf(settings).name !== manifest.name) {
    throw incomplete(`etcd.env lacks ETCD_NAME=${manifest.name}`);
  }
  const files = new Map<string, Buffer>();
  const snapshot = manifest.snapshot?.name;
  for (const name of new Set([...settings.values()].flatMap((value) => namesInSetting(value)))) {
    if (name === snapshot) continue;
    const content = reader.read(name);
    if (content !== undefined && content.length > 0) files.set(name, content);
    else if (content !== undefined || !manifest.secrets.includes(name)) {
      throw incomplete(`etcd.env names the file ${name}, which is missing or empty`);
    }
  }
  for (const variable of ['ETCD_CLIENT_CRL_FILE', 'ETCD_PEER_CRL_FILE']) {
    const content = fileNamedBy({ settings, files }, variable);
    if (content !== undefined && readRevocationLists(content) === undefined) {
      const name = namesInSetting(settings.get(variable)).join();
      throw incomplete(`${name} is not a complete revocation list in PEM or DER format`);
    }
  }
  try {
    return {
      folder,
      manifest,
      text,
      settings,
      files,
      snapshot: snapshot !== undefined && reader.has(snapshot) ? snapshot : undefined,
      ...checkCertificate(settings, files),
    };
  } catch (error) {
    throw incomplete(`the certificate or its key is unusable (${errorOf(error).message})`);
  }
}

/** A running member would ignore an unusable certificate, and fail only at its next start. */
function checkCertificate(
  settings: Settings,
  files: MemberCopy['files'],
): Pick<MemberCopy, 'certifiedAddresses' | 'expiry'> {
  const [cert, key] = ['ETCD_CERT_FILE', 'ETCD_KEY_FILE'].map((variable) =>
    fileNamedBy({ settings, files }, variable),
  );
  if (cert === undefined || key === undefined) return { certifiedAddresses: [] };
  const certificate = new X509Certificate(cert);
  if (!certificate.checkPrivateKey(createPrivateKey(key))) throw new Error('they do not match');
  const certifiedAddresses = (
    certificate.subjectAltName?.match(/(?<=IP Address:)[\dA-F.:]+/g) ?? []
  ).map((address) =>
    // OpenSSL writes an IPv6 address in full.
    address.includes(':') ? new SocketAddress({ address, family: 'ipv6' }).address : address,
  );
  return { certifiedAddresses, expiry: new Date(certificate.validTo) };
}
