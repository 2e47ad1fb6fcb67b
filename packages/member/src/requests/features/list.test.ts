/** A feature that is declared but not listed would compile, accept its flag, and never turn on. */
import { readdirSync } from 'node:fs';
import { expect, it } from 'vitest';
import { FEATURES } from './list.js';

it('lists every feature that a module of this folder exports', async () => {
  const modules = readdirSync(import.meta.dirname).filter((name) => /(?<!\.test)\.ts$/.test(name));
  const declared: string[] = [];
  for (const name of modules) {
    const exported = (await import(/* @vite-ignore */ `./${name}`)) as Record<string, unknown>;
    for (const value of Object.values(exported)) {
      if (typeof value === 'object' && value !== null && 'decoders' in value && 'name' in value) {
        declared.push(String(value.name));
      }
    }
  }
  const listed = FEATURES.map(({ name }) => name);
  expect(declared.filter((name) => !listed.includes(name))).toEqual([]);
  expect(declared).toHaveLength(listed.length);
});
