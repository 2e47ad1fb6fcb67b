/**
 * Tests that libraries which most members never use are loaded only on demand, so that they cost no memory and no
 * start-up time.
 */
import { execFileSync } from 'node:child_process';
import { expect, it } from 'vitest';

it('loads the gRPC client, grpc-js, YAML, WebSockets, tokens and bcrypt only on demand', () => {
  const program = `
    import { registerHooks } from 'node:module';
    registerHooks({ load: (url, context, next) => (console.log(url), next(url, context)) });
    await import(${JSON.stringify(new URL('../dist/index.js', import.meta.url))});`;
  const loaded = execFileSync(process.execPath, ['--input-type=module', '--eval', program], {
    encoding: 'utf8',
  });
  expect(loaded).toContain('/node_modules/prom-client/');
  expect(loaded).not.toContain('/grpc-client.js');
  expect(/node_modules\/(@grpc|yaml|ws|jose|bcrypt)\//.exec(loaded)?.[1]).toBeUndefined();
});
