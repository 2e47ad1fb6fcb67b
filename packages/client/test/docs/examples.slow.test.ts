/**
 * Goal: what the documents show works. Method: every example is compiled, strictly, against the package's own declarations, and run as a program of
 * its own against a real server; it must print what the document says and end by itself.
 */
import { mkdirSync, rmSync, writeFileSync } from 'node:fs';
import { join } from 'node:path';
import { Member, needs, run } from '@kv/harness';
import ts from 'typescript';
import { afterAll, beforeAll, describe, expect, test } from 'vitest';
import { closeExpectingNoCrash } from '../no-crash.js';
import { SERVERS } from '../with-server.js';
import { at, packageDir, readExamples } from './examples.js';

// The folder is inside the package, so that the package's name resolves to its build.
const folder = join(packageDir, 'test-results', `examples-${process.pid}`);

const options: ts.CompilerOptions = {
  strict: true,
  noUncheckedIndexedAccess: true,
  exactOptionalPropertyTypes: true,
  target: ts.ScriptTarget.ES2022,
  module: ts.ModuleKind.NodeNext,
  moduleResolution: ts.ModuleResolutionKind.NodeNext,
  lib: ['lib.es2023.d.ts', 'lib.esnext.disposable.d.ts'],
  types: ['node'],
  outDir: folder,
  rootDir: folder,
};

for (const binary of SERVERS)
  describe(`examples, on ${binary.name}`, needs(binary.skipReason), () => {
    const examples = readExamples(['docs/opentelemetry.md'], true);
    const pathOf = (name: string, end: string): string =>
      join(folder, `${name}-${binary.name}.${end}`);
    let server: Member;

    beforeAll(async () => {
      server = await Member.start({ program: binary.program });
      mkdirSync(folder, { recursive: true });
      for (const { name, code } of examples) {
        writeFileSync(pathOf(name, 'mts'), at(server.endpoint, code));
      }
    });
    afterAll(async () => {
      await closeExpectingNoCrash(server);
      rmSync(folder, { recursive: true, force: true });
    });

    test('compile', () => {
      const program = ts.createProgram(
        examples.map(({ name }) => pathOf(name, 'mts')),
        options,
      );
      const { diagnostics } = program.emit();
      const all = [...ts.getPreEmitDiagnostics(program), ...diagnostics];
      const format = {
        getCanonicalFileName: String,
        getCurrentDirectory: () => folder,
        getNewLine: () => '\n',
      };
      expect(ts.formatDiagnostics(all, format)).toBe('');
    });

    test.each(examples)('$name prints what it says, and ends', async ({ name, prints }) => {
      const { code, stdout, stderr } = await run(pathOf(name, 'mjs'), [], {
        // Idle connections last longer than this, so the program exits in time only if it has closed everything.
        timeoutMs: 60_000,
      });
      expect(stderr).toBe('');
      expect(stdout).toBe(prints);
      expect(code).toBe(0);
    });
  });
