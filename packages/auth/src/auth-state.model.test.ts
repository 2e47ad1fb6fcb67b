// Goal: any order of operations gives what a naive model gives. Method: the model keeps plain lists and decides about a range by trying
// each key that can matter; after each operation both are asked the same questions, and a second state is loaded from the rows.
import * as fc from 'fast-check';
import { expect, it } from 'vitest';
import { MemoryRows } from '../test/memory-rows.js';
import { AuthState } from './auth-state.js';
import type { Access, Key, KeyRange, Permission } from './model.js';
import type { AuthOperation } from './operation.js';

const letters = ['\0', 'a', 'b', '\xff'];
const grow = (keys: string[]): string[] =>
  keys.flatMap((key) => letters.map((letter) => key + letter));
const upToTwo = [...letters, ...grow(letters)];
/** Where something is missing, the first missing key is the start of the range or the end of a permission: one letter more at most. */
const everyKey = [...upToTwo, ...grow(grow(letters))];

const inRange = (key: string, start: string, end: string): boolean => {
  if (end === '') return key === start;
  return key >= start && (end === '\0' || key < end);
};

class Model {
  enabled = false;
  revision = 1;
  users = new Map<string, Set<string>>();
  roles = new Map<string, Permission[]>();

  /** What is refused is not told by the model: it changes nothing then. */
  run(operation: AuthOperation): void {
    const before = JSON.stringify(this.#all());
    this.#change(operation);
    if (JSON.stringify(this.#all()) !== before || operation.type === 'userChangePassword') {
      if (operation.type !== 'enable') this.revision++;
    }
  }

  may(name: string, access: Access, start: string, end: string): boolean {
    const roles = this.users.get(name);
    if (roles === undefined) return false;
    if (roles.has('root')) return true;
    const type = access === 'read' ? 0 : 1;
    const granted = [...roles]
      .flatMap((role) => this.roles.get(role) ?? [])
      .filter((permission) => permission.type === type || permission.type === 2);
    return everyKey
      .filter((key) => inRange(key, start, end))
      .every((key) => granted.some((each) => inRange(key, each.key, each.rangeEnd)));
  }

  #all(): unknown {
    const users = [...this.users].map(([name, roles]) => [name, [...roles].sort()]);
    return [this.enabled, users, [...this.roles]];
  }

  #change(operation: AuthOperation): void {
    switch (operation.type) {
      case 'enable':
        if (this.users.get('root')?.has('root') === true) this.enabled = true;
        return;
      case 'disable':
        this.enabled = false;
        return;
      case 'userAdd':
        if (operation.name !== '' && !this.users.has(operation.name)) {
          this.users.set(operation.name, new Set());
        }
        return;
      case 'userDelete':
        if (!this.enabled || operation.name !== 'root') this.users.delete(operation.name);
        return;
      case 'userChangePassword':
        // One that does not exist is corrected for by the caller.
        return;
      case 'userGrantRole':
        if (operation.role === 'root' || this.roles.has(operation.role)) {
          this.users.get(operation.name)?.add(operation.role);
        }
        return;
      case 'userRevokeRole':
        if (this.enabled && operation.name === 'root' && operation.role === 'root') return;
        this.users.get(operation.name)?.delete(operation.role);
        return;
      case 'roleAdd':
        if (operation.name !== '' && !this.roles.has(operation.name)) {
          this.roles.set(operation.name, []);
        }
        return;
      case 'roleDelete':
        if ((this.enabled && operation.name === 'root') || !this.roles.delete(operation.name)) {
          return;
        }
        for (const roles of this.users.values()) roles.delete(operation.name);
        return;
      case 'roleGrantPermission': {
        const { permission } = operation;
        const permissions = this.roles.get(operation.name);
        if (permission === undefined || permissions === undefined) return;
        const { key, rangeEnd } = permission;
        if (key === '' || (rangeEnd.length > 0 && rangeEnd !== '\0' && rangeEnd <= key)) return;
        const first = permissions.find((each) => each.key === key);
        if (first?.rangeEnd === rangeEnd) permissions[permissions.indexOf(first)] = permission;
        else permissions.push(permission);
        return;
      }
      case 'roleRevokePermission': {
        const permissions = this.roles.get(operation.name);
        const left = permissions?.filter(
          ({ key, rangeEnd }) => key !== operation.key || rangeEnd !== operation.rangeEnd,
        );
        if (left !== undefined) this.roles.set(operation.name, left);
      }
    }
  }
}

const key = fc.constantFrom(...upToTwo) as fc.Arbitrary<Key>;
const end = fc.oneof(fc.constant('' as Key), fc.constant('\0' as Key), key);
const userName = fc.constantFrom('root', 'u', 'v', '');
const roleName = fc.constantFrom('root', 'r', 's', '');
const passwordHash = Uint8Array.of(1);
const permission = fc.record({ type: fc.constantFrom(0, 1, 2, 3), key, rangeEnd: end });
const operation: fc.Arbitrary<AuthOperation> = fc.oneof(
  fc.constantFrom<AuthOperation>({ type: 'enable' }, { type: 'disable' }),
  userName.map((name): AuthOperation => ({
    type: 'userAdd',
    name,
    passwordHash,
    noPassword: false,
  })),
  userName.map((name): AuthOperation => ({ type: 'userDelete', name })),
  userName.map((name): AuthOperation => ({ type: 'userChangePassword', name, passwordHash })),
  fc.record({ type: fc.constant('userGrantRole' as const), name: userName, role: roleName }),
  fc.record({ type: fc.constant('userGrantRole' as const), name: userName, role: roleName }),
  fc.record({ type: fc.constant('userRevokeRole' as const), name: userName, role: roleName }),
  roleName.map((name): AuthOperation => ({ type: 'roleAdd', name })),
  roleName.map((name): AuthOperation => ({ type: 'roleDelete', name })),
  fc.record({ type: fc.constant('roleGrantPermission' as const), name: roleName, permission }),
  fc.record({ type: fc.constant('roleGrantPermission' as const), name: roleName, permission }),
  fc.record({
    type: fc.constant('roleRevokePermission' as const),
    name: roleName,
    key,
    rangeEnd: end,
  }),
);
/** Everything that is asked for has a key. */
const question = fc
  .record({ user: userName, access: fc.constantFrom<Access>('read', 'write'), start: key, end })
  .filter(({ start, end }) => end === '' || end === '\0' || start < end);

const rangeOf = (start: Key, end: Key): KeyRange => {
  if (end === '') return { type: 'single', key: start };
  if (end === '\0') return start === '\0' ? { type: 'all' } : { type: 'from', start };
  return { type: 'range', start, end };
};

/** So that most sequences get far enough for permissions to matter. */
const beginning: readonly AuthOperation[] = [
  { type: 'roleAdd', name: 'r' },
  { type: 'roleAdd', name: 's' },
  { type: 'userAdd', name: 'u', passwordHash, noPassword: false },
  { type: 'userGrantRole', name: 'u', role: 'r' },
  { type: 'userGrantRole', name: 'u', role: 's' },
];

it(
  'any order of operations gives the users, roles and permissions of the naive model, also after a restart',
  { timeout: 60_000 },
  async () => {
    const steps = fc.array(
      fc.tuple(operation, fc.array(question, { minLength: 1, maxLength: 4 })),
      {
        maxLength: 30,
      },
    );
    await fc.assert(
      fc.property(steps, (some) => {
        const rows = new MemoryRows();
        const state = new AuthState();
        const model = new Model();
        for (const each of beginning) {
          state.execute(each, rows.bucket);
          model.run(each);
        }
        for (const [each, questions] of some) {
          const before = rows.dump();
          const problem = state.execute(each, rows.bucket);
          if (problem !== undefined) expect(rows.dump()).toEqual(before);
          // A new password of nobody, and a permission given again, are the two changes that the model cannot see.
          if (each.type === 'userChangePassword' && problem !== undefined) model.revision--;
          const { revision } = model;
          model.run(each);
          if (each.type === 'roleGrantPermission' && problem === undefined) {
            model.revision = revision + 1;
          }

          const restarted = new AuthState();
          restarted.load(rows.bucket);
          for (const one of [state, restarted]) {
            expect([one.isEnabled, one.revision]).toEqual([model.enabled, model.revision]);
            expect(one.userNames()).toEqual([...model.users.keys()].sort());
            expect(one.roleNames()).toEqual([...model.roles.keys()].sort());
            for (const [name, roles] of model.users) {
              expect(one.findUser(name)?.roles).toEqual([...roles].sort());
              expect(one.isAdmin(name)).toBe(roles.has('root'));
            }
            for (const { user, access, start, end } of questions) {
              const allowed = model.may(user, access, start, end);
              expect(one.may(user, access, rangeOf(start, end))).toBe(allowed);
              expect(one.explain(user, access, rangeOf(start, end)).allowed).toBe(allowed);
            }
          }
          if (model.enabled) expect(state.isAdmin('root')).toBe(true);
        }
      }),
      { numRuns: 300 },
    );
  },
);
