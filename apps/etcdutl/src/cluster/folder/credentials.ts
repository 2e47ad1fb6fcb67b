/** Writes the certificate, the key, the trusted CAs and the revocation list into the folder of a member or a user. */
import { createPrivateKey, X509Certificate } from 'node:crypto';
import { MEMBER_COMMON_NAME } from '@kv/base/recipe';
import { readRevocationLists } from '@kv/rpc/tls';
import {
  CertificateError,
  createAuthority,
  createRevocationList,
  DAYS_DEFAULT,
  daysOf,
  describeCertificate,
  isIssuedBy,
  issueMember,
  issueUser,
  splitBundle,
  type Authority,
  type Credentials,
} from '../certificates/index.js';
import type { Description, ListedMember } from '../model/description.js';
import { REVOKED_FILE } from '../model/member-folder.js';
import type { Draft } from './draft.js';
import { recordIssued } from './issued.js';
import { authorityOf, certificateOfCa, hasExpired, hasFormerCa, signerOf } from './keys.js';
import { appendedCas, trustedOf, trustsOldCa, type Subjects } from './trust.js';

export interface CredentialOptions {
  /** Whether a certificate is replaced although it fits the description. `folder` is `m1` or `users/app`. */
  readonly renews?: (folder: string, cert: string) => boolean;
  readonly days?: number | undefined;
}

type Issue = (ca: Authority, lifetime: { nowMs: number; days: number | undefined }) => Credentials;

function fits({ cert, key }: Credentials, caCert: string): boolean {
  try {
    return (
      isIssuedBy(cert, caCert) && new X509Certificate(cert).checkPrivateKey(createPrivateKey(key))
    );
  } catch {
    // A file that is missing or damaged is replaced like one that does not match.
    return false;
  }
}

export class CredentialWriter {
  readonly #draft: Draft;
  readonly #description: Description;
  readonly #options: CredentialOptions;
  /** It is loaded only to issue a certificate, so other commands work while the CA's key is locked away. */
  #signer: Authority | undefined;
  #revocationList: string | undefined;

  constructor(draft: Draft, description: Description, options: CredentialOptions) {
    this.#draft = draft;
    this.#description = description;
    this.#options = options;
  }

  user(name: string): void {
    const folder = `users/${name}`;
    const commonName = this.#description.nameless?.includes(name) === true ? undefined : name;
    this.#trust(`${folder}/ca.crt`, 'servers');
    this.#pair(folder, 'client', false, `${folder}/client.crt`, (ca, lifetime) =>
      issueUser(ca, { name: commonName, ...lifetime }),
    );
  }

  /** A member that `isNew` gets a new key. One without a folder takes its lifetime and the operator's CAs from `model`, another member. */
  member({ name, host, aliases, formerTls }: ListedMember, isNew: boolean, model: string): void {
    const [draft, description] = [this.#draft, this.#description];
    this.#trust(`${name}/ca.crt`, 'clients', `${model}/ca.crt`);
    if (hasFormerCa(description) && trustsOldCa(description))
      this.#trust(`${name}/peer-ca.crt`, 'peers');
    else if (description.adoption) draft.put(`${name}/peer-ca.crt`, undefined);
    this.#revocations(`${name}/${REVOKED_FILE}`);
    if (formerTls !== undefined) return;
    this.#pair(name, 'member', isNew, `${model}/member.crt`, (ca, lifetime) => {
      const issue = (...local: string[]): Credentials => {
        const hosts = [...new Set([host, ...aliases, ...local])];
        return issueMember(ca, { commonName: MEMBER_COMMON_NAME, hosts, ...lifetime });
      };
      try {
        return issue('127.0.0.1', 'localhost');
      } catch (error) {
        // The name constraints of an existing CA may exclude these two.
        if (error instanceof CertificateError) return issue();
        throw error;
      }
    });
  }

  #trust(path: string, subjects: Subjects, model: string = path): void {
    const [draft, description] = [this.#draft, this.#description];
    const present = draft.read(path) ?? draft.read(model);
    const trusted = trustedOf(draft, description, subjects);
    const appended =
      present === trusted ? [] : appendedCas(draft, description, present, subjects === 'servers');
    draft.put(path, trusted + appended.join(''));
  }

  /**
   * Returns for how many days a new certificate is valid if the operator gives no lifetime. It gets the same lifetime as the existing
   * certificate in the file `model`, but at least a year if it renews that certificate. Undefined means that the default applies.
   */
  #daysAfter(model: string, isRenewal: boolean): number | undefined {
    const draft = this.#draft;
    const [cert] = splitBundle(draft.read(model));
    if (cert === undefined) return undefined;
    const { expiresMs, commonName } = describeCertificate(cert);
    // The lifetime of a certificate from before an adoption was not the operator's choice for this folder.
    if (model.endsWith('member.crt') && commonName !== MEMBER_COMMON_NAME) return undefined;
    const cas = Array.from({ length: signerOf(this.#description) }, (_, n) =>
      splitBundle(draft.read(`ca/${n + 1}/ca.crt`)),
    ).flat();
    const isCutShort = cas.some((each) => describeCertificate(each).expiresMs === expiresMs);
    return isRenewal || isCutShort ? Math.max(daysOf(cert), DAYS_DEFAULT) : daysOf(cert);
  }

  #pair(folder: string, stem: string, isStale: boolean, model: string, issue: Issue): void {
    const draft = this.#draft;
    const { revoked = [] } = this.#description;
    const number = signerOf(this.#description);
    const [certPath, keyPath] = [`${folder}/${stem}.crt`, `${folder}/${stem}.key`];
    const present = { cert: draft.read(certPath) ?? '', key: draft.read(keyPath) ?? '' };
    const isUsable =
      !isStale &&
      fits(present, certificateOfCa(draft, number)) &&
      !revoked.includes(describeCertificate(present.cert).serial);
    if (isUsable && this.#options.renews?.(folder, present.cert) !== true) return;
    this.#signer ??= authorityOf(draft, number);
    const days =
      this.#options.days ?? this.#daysAfter(present.cert === '' ? model : certPath, isUsable);
    const { cert, key } = issue(this.#signer, { nowMs: draft.ports.nowMs, days });
    recordIssued(draft, certPath, cert);
    draft.supersede(keyPath, key);
    draft.supersede(certPath, cert);
  }

  #revocations(path: string): void {
    const draft = this.#draft;
    const { revoked } = this.#description;
    if (revoked === undefined) return;
    const [present] = readRevocationLists(Buffer.from(draft.read(path) ?? '', 'base64')) ?? [];
    if (present?.serials.size === revoked.length && revoked.every((n) => present.serials.has(n)))
      return;
    this.#revocationList ??= Buffer.from(
      createRevocationList(this.#listSigner(), revoked, draft.ports.nowMs),
    ).toString('base64');
    draft.put(path, this.#revocationList);
  }

  /** No member checks the signature of a list, so a revocation need not wait for a CA that is locked away or has expired. */
  #listSigner(): Authority {
    const draft = this.#draft;
    const number = signerOf(this.#description);
    const isUsable =
      draft.read(`ca/${number}/ca.key`) !== undefined &&
      !hasExpired(draft, certificateOfCa(draft, number));
    return isUsable
      ? (this.#signer ??= authorityOf(draft, number))
      : createAuthority({ name: 'revocations', nowMs: draft.ports.nowMs });
  }
}
