/**
 * Decodes the requests that contain a password, and encodes them again for the Raft log. The password never reaches the
 * log: as in etcd, the entry holds its hash in Base64.
 */
import { AuthUserAddRequest, AuthUserChangePasswordRequest } from '@kv/proto';

/** A decoded request: the password to hash, and a function that encodes the request to propose from that hash. */
export interface PasswordRequest {
  /** The plain-text password, or undefined if the request has none to hash. */
  readonly password: string | undefined;
  /** The user whose password the request changes. Absent if it creates a user. */
  readonly changedUser?: string;
  readonly encode: (hash: Uint8Array | undefined) => Uint8Array;
}

/**
 * Decodes a `UserAdd` request. A hash supplied by the client is ignored: the password is hashed even if it is empty,
 * unless the user is created without one.
 */
export function readUserAdd(bytes: Uint8Array): PasswordRequest {
  const { name, password, options } = AuthUserAddRequest.decode(bytes);
  return {
    password: options?.noPassword === true ? undefined : password,
    encode: (hash) =>
      AuthUserAddRequest.encode({
        name,
        password: '',
        options,
        hashedPassword: base64Of(hash),
      }).finish(),
  };
}

/**
 * Decodes a `UserChangePassword` request. If the password is empty, the hash supplied by the client is used. If both
 * are empty, the user can no longer log in.
 */
export function readUserChangePassword(bytes: Uint8Array): PasswordRequest {
  const { name, password, hashedPassword } = AuthUserChangePasswordRequest.decode(bytes);
  return {
    password: password === '' ? undefined : password,
    changedUser: name,
    encode: (hash) =>
      AuthUserChangePasswordRequest.encode({
        name,
        password: '',
        hashedPassword: hash === undefined ? hashedPassword : base64Of(hash),
      }).finish(),
  };
}

function base64Of(hash: Uint8Array | undefined): string {
  return Buffer.from(hash ?? []).toString('base64');
}
