/** `@kv/rpc/tls`: verifies certificates as a Go program does. It is meant for the packages of this project. */
export { TrustedAuthorities, certificatesIn } from './authorities.js';
export { certificateBlocks } from './certificate-blocks.js';
export { commonNameOf } from './common-name.js';
export { CertificateError, connectVerified } from './connect.js';
export type { VerifiedOptions } from './connect.js';
export { acceptProblem, acceptUnverified } from './handshake.js';
export { presentedCertificates, presentedChain } from './presented.js';
export { hasHostName } from './host-names.js';
export { pemOf, readPem, scanPem } from './pem.js';
export type { PemBlock } from './pem.js';
export { readRevocationLists, revokedSerial } from './revocation-list.js';
export type { RevocationList } from './revocation-list.js';
export { systemAuthorities } from './system-authorities.js';
export { verifyChain } from './verify-chain.js';
export { nativeCertificate } from './x509.js';
