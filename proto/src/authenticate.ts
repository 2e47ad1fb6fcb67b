/** The method for logging in, apart from the rest of its service. A client's bundle then need not hold the messages for users and roles. */
import { AuthenticateRequest, AuthenticateResponse } from './gen/etcdserverpb/auth.js';
import { method } from './method.js';
import type { UnaryMethod } from './method.js';

/** Equal to `authService.authenticate`. */
export const authenticateMethod: UnaryMethod<AuthenticateRequest, AuthenticateResponse> = method(
  'unary',
  'etcdserverpb.Auth',
  'Authenticate',
  AuthenticateRequest,
  AuthenticateResponse,
);
