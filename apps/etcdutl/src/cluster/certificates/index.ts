/** Creates and checks the certificates of a cluster. Everything here takes and returns PEM text, and does no I/O. */
export { createAuthority, loadAuthority } from './authority.js';
export { CertificateError, describeCertificate, isIssuedBy, splitBundle } from './credentials.js';
export type { Authority, Credentials } from './credentials.js';
export { DAYS_DEFAULT, daysOf, issueMember, issueUser } from './issue.js';
export { createRevocationList } from './revocation-list.js';
