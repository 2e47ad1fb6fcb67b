/** `@kv/age`: encrypts and decrypts streams in the age format (https://age-encryption.org/v1). */
export { AgeError } from './errors.js';
export type { AgeErrorCode } from './errors.js';
export { decryptFile, isAgeFile } from './files.js';
export { labelOf } from './header.js';
export { newKeyPair, parseIdentities, readIdentities } from './identities.js';
export type { Identities } from './identities.js';
export { readSecretKeys } from './identity-files.js';
export { kindOfRecipient, parseRecipients } from './recipients.js';
export type { Recipients } from './recipients.js';
export { decrypt, encrypt, Encrypter } from './stream.js';
