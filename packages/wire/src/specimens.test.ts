// Goal: specimens are kept only on request, and one of each class. Method: weak references, after a collection in a process of its own.
import { execFileSync } from 'node:child_process';
import { expect, it } from 'vitest';

it('keeps the last instance of each class that was offered meanwhile, and nothing else', () => {
  const program = `
    const { collectSpecimens, offerSpecimen } = await import(${JSON.stringify(new URL('../dist/specimens.js', import.meta.url))});
    const [A, B] = [class {}, class {}];
    const made = {};
    const make = (name, Class) => offerSpecimen((made[name] = new WeakRef(new Class())).deref());
    make('before', class {});
    const end = collectSpecimens();
    make('first A', A);
    make('only B', B);
    make('last A', A);
    end();
    make('after', A);
    await new Promise(setImmediate);
    gc();
    process.stdout.write(Object.keys(made).filter((name) => made[name].deref()).join());`;
  const words = ['--expose-gc', '--input-type=module', '--eval', program];
  expect(execFileSync(process.execPath, words, { encoding: 'utf8' })).toBe('only B,last A');
});
