/**
 * Lets a client learn that `UserChangePassword` had no effect, because the user was created without a password. etcd reports success then,
 * and no request shows how a user was created. etcd ignores the metadata, and only a client that sends it gets the additional field.
 */
import type {
  AuthUserChangePasswordRequest,
  AuthUserChangePasswordResponse,
} from './gen/services/auth.js';
import { authService } from './gen/services/auth.js';
import type { UnaryMethod } from './method.js';

/** The metadata key with which a client asks for the report. Its value does not matter. */
export const REPORT_UNUSED_PASSWORD = 'report-unused-password';

/** Field 1000 with the value true. It comes first in the response, where etcd's messages have the header. */
const MARK: readonly number[] = [0xc0, 0x3e, 0x01];

/** Adds the report to an encoded response. */
export const withUnusedPassword = (response: Uint8Array): Uint8Array =>
  Uint8Array.of(...MARK, ...response);

const { userChangePassword } = authService;

/** `UserChangePassword` for a client that sends {@link REPORT_UNUSED_PASSWORD}. */
export const changePasswordWithReport: UnaryMethod<
  AuthUserChangePasswordRequest,
  AuthUserChangePasswordResponse & { readonly isUnused: boolean }
> = {
  ...userChangePassword,
  response: {
    ...userChangePassword.response,
    decode: (bytes) => ({
      ...userChangePassword.response.decode(bytes),
      isUnused: MARK.every((byte, at) => bytes[at] === byte),
    }),
  },
};
