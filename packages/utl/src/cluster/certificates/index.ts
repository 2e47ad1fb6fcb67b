/** Creates and checks the certificates of a cluster. Everything here takes and returns PEM text, and does no I/O. */
export { createAuthority, loadAuthority } from './authority.js';
export { CertificateError, describeCertificate, isIssuedBy } from './credentials.js';
export type { Authority, Credentials } from './credentials.js';
export { issueMember, issueUser } from './issue.js';
