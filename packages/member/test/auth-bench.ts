/** A test fixture for the Auth service. It applies entries directly, without Raft, and uses a trivial password hash. */
import { silentLogger } from '@kv/base';
import { authService, type UnaryMethod } from '@kv/proto';
import { AuthService } from '../src/services/auth/auth-service.js';
import { LoginAttempts } from '../src/services/auth/login-attempts.js';
import { AUTH_RPCS } from '../src/services/auth/rpcs.js';
import { declareService, type BoundService } from '../src/pipeline/declare-service.js';
import type { PasswordHasher } from '../src/ports/passwords.js';
import type { ClusterId, MemberId } from '../src/ports/ids.js';
import type { Caller } from '../src/requests/caller.js';
import { ResponseHeaders } from '../src/context/header.js';
import { FakeUnaryCall } from '../src/testing/fake-calls.js';
import { plainPasswords } from '../src/testing/plain-passwords.js';
import { DirectMember } from './direct-member.js';

export class AuthBench {
  readonly member: DirectMember;
  readonly service: BoundService;
  /** The passwords that the service has hashed or checked so far. */
  readonly hashed: string[] = [];
  /** A hook that runs before a password is checked against its hash. */
  beforeMatch: () => void = () => undefined;

  private constructor(member: DirectMember) {
    this.member = member;
    const passwords: PasswordHasher = {
      hash: (password) => {
        this.hashed.push(password);
        return plainPasswords.hash(password);
      },
      matches: (password, hash) => {
        this.hashed.push(password);
        this.beforeMatch();
        return plainPasswords.matches(password, hash);
      },
    };
    const instance = new AuthService({
      auth: member.state.auth,
      store: member.store,
      proposer: member.proposer,
      passwords,
      readIndex: {
        join: (reader) => {
          reader.ready();
        },
      },
      headers: new ResponseHeaders(1n as ClusterId, 1n as MemberId, { term: 1 as never }),
      tokens: {
        newPrefix: () => 'prefix',
        issue: ({ user, tokenPrefix, index }) =>
          Promise.resolve(`${user}:${tokenPrefix}.${String(index)}`),
      },
      attempts: new LoginAttempts({ monotonicMs: () => 0 }, silentLogger),
    });
    const declared = declareService({
      methods: authService,
      create: () => instance,
      rpcs: AUTH_RPCS,
    });
    this.service = declared.bind(undefined);
  }

  static async open(): Promise<AuthBench> {
    return new AuthBench(await DirectMember.open());
  }

  /** Calls a method as `user`. Resolves with the response, or with the error's message if the call fails. */
  async call<Request, Response>(
    method: UnaryMethod<Request, Response>,
    request: Partial<Request>,
    user?: string,
  ): Promise<Response | string> {
    const whole = { ...method.request.decode(new Uint8Array(0)), ...request };
    const call = new FakeUnaryCall(method.request.encode(whole));
    const caller: Caller | undefined =
      user === undefined ? undefined : { user, authRevision: this.member.state.auth.revision };
    const found = this.service.rpcs.find(
      ({ descriptor }) => descriptor.path === method.path,
    )?.method;
    if (found?.type !== 'unary') throw new Error(`no method ${method.name}`);
    found.handler(Object.assign(call, { caller }));
    await call.done();
    if (call.end?.type === 'failed') return call.end.error.message;
    return method.response.decode(call.response ?? new Uint8Array(0));
  }
}
