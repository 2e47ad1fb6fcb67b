/**
 * Goal: the thread that is started for each snapshot loads few modules, because loading takes a large part of a small snapshot's time.
 * Method: import its compiled module in a new process, and list what is loaded.
 */
import { execFileSync } from 'node:child_process';
import { expect, it } from 'vitest';
import { databaseImage } from './database-image.js';

const LIST_MODULES = `
  import { registerHooks } from 'node:module';
  registerHooks({ load: (url, context, next) => { console.log(url); return next(url, context); } });
  await import(process.argv[1]);
`;

it('loads neither the store nor the reader of etcd’s format', () => {
  const args = ['--input-type=module', '--eval', LIST_MODULES, databaseImage.module];
  const modules = execFileSync(process.execPath, args, { encoding: 'utf8' }).split('\n');
  expect(modules).toContain(databaseImage.module);
  expect(modules.filter((url) => /\/(mvcc|bolt)\/dist\/index\.js$/.test(url))).toEqual([]);
});
