/**
 * A simulated administrator who changes users, roles and permissions while clients work and faults occur, and who logs
 * the clients in. It ignores the responses to its changes, and learns from the model of the log which took effect.
 *
 * ```
 *   change ──▶ some member ──▶ log ──▶ AuthModel ──▶ the next change
 *   a client's token is refused ──▶ login at some member ──▶ the client's new token
 * ```
 */
import { AuthenticateRequest, authService } from '@kv/proto';
import { Actor } from '@kv/member/testing';
import type { Chance } from './chance.js';
import type { AuthModel } from './checkers/auth-model.js';
import type { Connections, Credentials } from './connection.js';
import type { Fleet } from './fleet.js';
import type { Timeline } from './timeline.js';
import { askForChange } from './user-changes.js';

export interface AdministratorParts {
  readonly timeline: Timeline;
  readonly chance: Chance;
  readonly fleet: Fleet;
  readonly model: AuthModel;
  readonly connections: Connections;
  /** The names of the simulated clients. */
  readonly clients: readonly string[];
  readonly everyMs: number;
  readonly note: (text: string) => void;
}

const ROOT = 'root';
const CALL_TIMEOUT_MS = 2000;
/** The minimum time between two logins of the same user. */
const LOGIN_MS = 300;
/** Matches the errors that a client gets when it has no token or the member does not know its token. */
const UNKNOWN = /user name is empty|invalid auth token/;

/** Returns the user that a client acts as. The first client, the watchers and the operators are `root`. */
export function userOf(client: string): string {
  return /^c[1-9]/.test(client) ? `user-${client}` : ROOT;
}

export class Administrator implements Credentials {
  readonly #parts: AdministratorParts;
  readonly #actor: Actor = new Actor('administrator');
  /** The clients that are not `root`. They occasionally request changes that they have no permission for. */
  readonly #others: readonly Actor[];
  readonly #tokens = new Map<string, string>();
  /** The time of each user's last login attempt. */
  readonly #loginsMs = new Map<string, number>();
  #stopped = false;

  constructor(parts: AdministratorParts) {
    this.#parts = parts;
    const others = parts.clients.filter((client) => userOf(client) !== ROOT);
    this.#others = others.map((client) => new Actor(client));
  }

  start(): void {
    const { timeline, chance, everyMs } = this.#parts;
    timeline.after(chance.waitMs(everyMs), this.#actor, () => {
      if (this.#stopped) return;
      this.#change();
      this.start();
    });
  }

  /** Stops changing users and roles. Clients can still log in. */
  stop(): void {
    this.#stopped = true;
  }

  tokenOf({ name }: Actor): string | undefined {
    return this.#tokens.get(userOf(name));
  }

  refused({ name: client }: Actor, message: string): void {
    const name = userOf(client);
    const { timeline, connections, chance, fleet } = this.#parts;
    const lastMs = this.#loginsMs.get(name) ?? -Infinity;
    if (!UNKNOWN.test(message) || timeline.nowMs < lastMs + LOGIN_MS) return;
    this.#loginsMs.set(name, timeline.nowMs);
    const machine = chance.pick(fleet.members);
    const request = AuthenticateRequest.create({ name, password: name });
    void connections
      .call(this.#actor, machine, authService.authenticate, request, CALL_TIMEOUT_MS)
      .then((outcome) => {
        if (outcome.type === 'ok') this.#tokens.set(name, outcome.response.token);
      });
  }

  #change(): void {
    const { model, chance, fleet, connections, note } = this.#parts;
    // The stand-in for an older release has no users, unlike etcd and every release that members may run beside.
    const asked = fleet.members;
    if (this.#others.length === 0 || asked.length === 0 || asked.some(({ isOlder }) => isOlder))
      return;
    const users = this.#others.map(({ name }) => userOf(name));
    // Occasionally, let a user without permission request the change.
    const actor = chance.happens(0.1) ? chance.pick(this.#others) : this.#actor;
    askForChange(model.now, users, chance, (method, request) => {
      const machine = chance.pick(asked);
      note(`${userOf(actor.name)} asks ${machine.name} for ${method.name}`);
      void connections.call(actor, machine, method, request, CALL_TIMEOUT_MS);
    });
  }
}
