/**
 * Takes the place of `vitest` in the page. The matchers are Vitest's own. `describe` and `test` only collect the tests, which `browser.release.test.ts` then
 * runs and reports one by one.
 */
import {
  chai,
  GLOBAL_EXPECT,
  JestAsymmetricMatchers,
  JestChaiExpect,
  JestExtend,
  setState,
  type ExpectStatic,
} from '@vitest/expect';

type Body = () => unknown;

/** The tests by their full names. */
export const tests = new Map<string, Body>();
const groups: string[] = [];

export function describe(name: string, body: () => void): void {
  groups.push(name);
  body();
  groups.pop();
}

/** Options are ignored: the test in Node has the time limit. */
export function test(name: string, ...rest: [Body] | [object, Body]): void {
  const fullName = [...groups, name].join(' > ');
  if (tests.has(fullName)) throw new Error(`two tests are named "${fullName}"`);
  tests.set(fullName, rest.length === 1 ? rest[0] : rest[1]);
}

test.each =
  (cases: readonly unknown[]) => (name: string, body: (...args: unknown[]) => unknown) => {
    for (const each of cases) {
      const args: unknown[] = Array.isArray(each) ? each : [each];
      test(name.replace('%s', String(args[0])), () => body(...args));
    }
  };

chai.use(JestExtend);
chai.use(JestChaiExpect);
chai.use(JestAsymmetricMatchers);

function poll(read: Body, { timeout = 60_000, interval = 50 } = {}): object {
  return {
    toBe: async (expected: unknown) => {
      const until = performance.now() + timeout;
      let actual = await read();
      while (actual !== expected && performance.now() < until) {
        await new Promise((resolve) => setTimeout(resolve, interval));
        actual = await read();
      }
      chai.expect(actual).to.equal(expected);
    },
  };
}

export const expect = Object.assign((value: unknown) => chai.expect(value), chai.expect, {
  poll,
}) as unknown as ExpectStatic;
Object.defineProperty(globalThis, GLOBAL_EXPECT, { value: expect });
setState({ assertionCalls: 0 }, expect);

/** The compiler checks assertions about types. At run time they do nothing. */
export function expectTypeOf(): object {
  const chain: object = new Proxy({}, { get: () => () => chain });
  return chain;
}
