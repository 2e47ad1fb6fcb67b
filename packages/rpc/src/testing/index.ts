/** The contract that every transport keeps, as a suite of tests, and what tests with real sockets need. */
export { callContract } from './call-contract.js';
export { startHttpProxy } from './http-proxy.js';
export { hasKeepAlive } from './keep-alive-probes.js';
export { refusingAddresses } from './refusing-addresses.js';
export { selfSigned, signedBy } from './self-signed.js';
export type { SelfSigned } from './self-signed.js';
export { transportContract } from './transport-contract.js';
export type { ExpectedExceptions, OpenTransport } from './transport-contract.js';
