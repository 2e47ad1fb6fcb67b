/**
 * The checks before a step that cannot be undone: a takeover, a join, a restore or a promotion. Each is a function
 * without I/O from facts to results, so that the daemon and the tools judge alike, each with the facts that it can see.
 */
export { checkPeerCertificates, isCutOff } from './certificates.js';
export type { CertificateVerdict } from './certificates.js';
export { enforce, PreflightError, resultsOf } from './result.js';
export type { CheckResult } from './result.js';
export { hasOlderRules } from './rules.js';
export type { AccessFacts } from './rules.js';
export { checkSameData } from './same-data.js';
export { checkFreeSpace, checkQuota } from './space.js';
export { checkPeerListeners, checkPeerUrls, isLocalUrl, isWildcard, urlOf } from './urls.js';
export { checkDirectoryUsers, checkForcedTakeover, checkTakeover } from './takeover.js';
export type { MemberFacts } from './takeover.js';
export { checkPeerVersions } from './versions.js';
