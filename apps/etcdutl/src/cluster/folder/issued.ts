/** The list of all certificates that the folder has issued and that have not expired. A revocation needs their serial numbers. */
import { CertificateError, describeCertificate } from '../certificates/index.js';
import type { Draft } from './draft.js';

const ISSUED_FILE = 'ca/issued.txt';
const HEADER =
  '# The serial number, the expiry and the path of each certificate. "kvutl cluster revoke" needs them.\n';

interface Issued {
  readonly serial: string;
  readonly expiresMs: number;
  /** Such as `users/app/client.crt`. */
  readonly path: string;
}

function entriesFor(path: string, cert: string | undefined): Issued[] {
  try {
    return cert === undefined ? [] : [{ ...describeCertificate(cert), path }];
  } catch (error) {
    if (error instanceof CertificateError) return [];
    throw error;
  }
}

function recorded(draft: Draft): Issued[] {
  const lines = (draft.read(ISSUED_FILE) ?? '').matchAll(/^([\da-f]+) (\S+) (\S+)/gm);
  return [...lines].map(([, serial = '', expiry = '', path = '']) => ({
    serial,
    expiresMs: Date.parse(expiry),
    path,
  }));
}

export function recordIssued(draft: Draft, path: string, cert: string): void {
  const lines = [...recorded(draft), ...entriesFor(path, cert)]
    .filter(({ expiresMs }) => expiresMs > draft.ports.nowMs)
    .map((each) => `${each.serial} ${new Date(each.expiresMs).toISOString()} ${each.path}\n`);
  draft.put(ISSUED_FILE, HEADER + lines.join(''));
}

/** Returns the serial numbers of the valid certificates that have been at `path`. Those that were issued in format 1 are in no list, but only in `retired`. */
export function serialsAt(draft: Draft, path: string): string[] {
  const retired = draft.ports.files
    .list('retired')
    .filter((name) => name.replace(/^\w+-/, '') === path.replaceAll('/', '-'))
    .map((name) => `retired/${name}`);
  const all = [
    ...recorded(draft).filter((each) => each.path === path),
    ...[...retired, path].flatMap((each) => entriesFor(path, draft.read(each))),
  ];
  const valid = all.filter(({ expiresMs }) => expiresMs > draft.ports.nowMs);
  return [...new Set(valid.map(({ serial }) => serial))];
}
