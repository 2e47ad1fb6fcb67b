/** Sends a request as every caller of the access test, and finds out whose requests changed the cluster's state. */
import { services } from '@kv/proto';
import type { MethodDescriptor } from '@kv/proto';
import { vi } from 'vitest';
import { bytes } from '../script.js';
import { CALLERS, foundation, passwordOf, type Caller } from './callers.js';
import type { Endpoint, Reply } from './endpoint.js';
import type { Row } from './requests.js';
import { change, findSituation, look } from './root.js';
import { leaderOf, siteAt, type Site } from './sites.js';
import { step } from './step.js';

/**
 * A token that was never issued but has the form of a simple token: letters, and the index of an entry that has been
 * applied.
 */
const INVALID_TOKEN = 'notAnyTokenOfThem.1';
const INVALID = 'etcdserver: invalid auth token';
/**
 * The time after which an unused token has certainly expired. It lives for one second after each use, and etcd checks
 * for expired tokens once per second.
 */
const EXPIRY_MS = 2_500;
/**
 * The most times that a caller logs in again for one request. On a busy machine, a token can expire before it is used.
 */
const LOGINS_MAX = 10;

export type Answers = ReadonlyMap<Caller, string>;

export class Matrix {
  readonly #sites: readonly Site[];
  readonly #tokens = new Map<string, string>();
  #expired = '';

  private constructor(sites: readonly Site[]) {
    this.#sites = sites;
  }

  /** Creates the users and keys in a fresh cluster, and enables authentication. */
  static async open(sites: readonly Site[]): Promise<Matrix> {
    await Promise.all(foundation.map((steps) => change(sites, steps)));
    await change(sites, [step(services.auth.authEnable, {})]);
    const matrix = new Matrix(sites);
    await matrix.#expire();
    return matrix;
  }

  /**
   * Returns each caller's response to a request. First all callers send it concurrently. If the state has not changed,
   * those responses are final. Otherwise the change is undone and the request is repeated to find out who caused it:
   * the denied callers together, because they should change nothing, and each other caller alone.
   */
  async answersTo(row: Row, group: readonly Caller[] = CALLERS): Promise<Answers> {
    const site = siteAt(this.#sites, 0);
    const before = await look(site, row.method);
    const answers = await this.#ask(row, group);
    if ((await look(site, row.method)) === before) return answers;
    await change(this.#sites, row.undo);
    if (group.length === 1) {
      return new Map([...answers].map(([caller, text]) => [caller, `${text}, took effect`]));
    }
    const denied = group.filter((caller) => isDenied(answers.get(caller)));
    const together = denied.length < group.length ? denied : [];
    const alone = group.filter((caller) => !together.includes(caller)).map((caller) => [caller]);
    const found = new Map<Caller, string>();
    for (const part of [together, ...alone]) {
      for (const [caller, text] of await this.answersTo(row, part)) found.set(caller, text);
    }
    return found;
  }

  async #ask(row: Row, group: readonly Caller[]): Promise<Answers> {
    const sites = this.#sites;
    const request = row.request(await findSituation(siteAt(sites, 0)));
    const leader = row.atLeader ? await leaderOf(sites) : undefined;
    const answers = group.map(async (caller): Promise<[Caller, string]> => {
      const site = leader ?? siteAt(sites, CALLERS.indexOf(caller));
      return [caller, await this.#askAs(caller, site, row.method, request)];
    });
    return new Map(await Promise.all(answers));
  }

  async #askAs(
    { certificate, token, user }: Caller,
    site: Site,
    method: MethodDescriptor,
    request: object,
  ): Promise<string> {
    const endpoint = certificate === undefined ? site.plain : site.as(certificate);
    const ask = async (shown?: string): Promise<string> =>
      textOf(await endpoint.ask(method, request, shown));
    if (token !== undefined) return ask(token === 'invalid' ? INVALID_TOKEN : this.#expired);
    if (user === undefined) return ask();
    for (let logins = 0; ; logins += 1) {
      const known = this.#tokens.get(user);
      const answer = known === undefined ? INVALID : await ask(known);
      if (!answer.includes(INVALID) || logins === LOGINS_MAX) return answer;
      // Log in: the user has no token yet, or it became invalid because users were changed or it was not used for a
      // second.
      this.#tokens.set(user, await logIn(user, endpoint));
    }
  }

  /**
   * Obtains a token and waits until it has expired on all members. Each check renews the token, so the checks are
   * further apart than its lifetime.
   */
  async #expire(): Promise<void> {
    const sites = this.#sites;
    const token = await logIn('exact', siteAt(this.#sites, 0).plain);
    const isExpired = async (): Promise<void> => {
      const request = { key: bytes('k5') };
      const asked = sites.map(({ plain }) => plain.ask(services.kv.range, request, token));
      for (const { text } of await Promise.all(asked)) {
        if (!text.includes(INVALID)) throw new Error('the token has not ended');
      }
    };
    await vi.waitFor(isExpired, { interval: EXPIRY_MS, timeout: 60_000 });
    this.#expired = token;
  }
}

function isDenied(text = ''): boolean {
  return /user name is empty|invalid auth token|permission denied/.test(text);
}

async function logIn(user: string, endpoint: Endpoint): Promise<string> {
  const request = { name: user, password: passwordOf(user) };
  const { message, text } = await endpoint.ask(services.auth.authenticate, request);
  if (message === undefined) throw new Error(`${user} cannot log in: ${text}`);
  return message.token;
}

/** Describes a reply as text. A refused watch does not fail the call, but gets a response with a cancel reason. */
function textOf({ message, text }: Reply<unknown>): string {
  const isRefused = typeof message === 'object' && message !== null && 'cancelReason' in message;
  return isRefused && message.cancelReason !== ''
    ? `canceled: ${String(message.cancelReason)}`
    : text;
}
