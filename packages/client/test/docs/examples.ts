/**
 * Extracts the examples from the documents: each TypeScript block, and its expected output from the text block after
 * it.
 */
import { readdirSync, readFileSync } from 'node:fs';
import { fileURLToPath } from 'node:url';
import ts from 'typescript';

export const packageDir: string = fileURLToPath(new URL('../../', import.meta.url));

export interface Example {
  /** The name of the document and the number of the example, such as `README-1`. */
  readonly name: string;
  readonly code: string;
  readonly prints: string | undefined;
}

const documents = (): readonly string[] => [
  'README.md',
  ...readdirSync(`${packageDir}docs/recipes`)
    .sort()
    .map((name) => `docs/recipes/${name}`),
];

/** The examples that need no other package, and those of the pages in `more`. With `hasZod`, also those that import zod. */
export function readExamples(more: readonly string[] = [], hasZod = false): readonly Example[] {
  const all = [...documents(), ...more].flatMap((path) => {
    const text = readFileSync(`${packageDir}${path}`, 'utf8');
    const blocks = text.matchAll(/^```ts\n(.*?)^```\n(?:\n```text\n(.*?)^```\n)?/gms);
    return [...blocks].map(([, code = '', prints], i) => ({
      name: `${path.replace(/^.*\/|\.md$/g, '')}-${i + 1}`,
      code,
      prints,
    }));
  });
  return all.filter(({ code }) => hasZod || !code.includes("from 'zod'"));
}

/** The example with `endpoint` in place of the one that it names. */
export function at(endpoint: string, code: string): string {
  return code.replaceAll('127.0.0.1:2379', endpoint);
}

/** Rewrites an example as a CommonJS program. */
export function required(code: string): string {
  const imports = /^import (\{[^}]*\}) from ('[^']*');$/gm;
  const wanted = [...code.matchAll(imports)].map(
    ([, names = '', from = '']) => `const ${names.replaceAll(' as ', ': ')} = require(${from});\n`,
  );
  return `${wanted.join('')}(async () => {\n${code.replaceAll(imports, '')}\n})();\n`;
}

/** Removes the types and `await using` from an example. */
export function javascript(code: string): string {
  const compilerOptions = { target: ts.ScriptTarget.ES2022, module: ts.ModuleKind.ESNext };
  return ts.transpileModule(code, { compilerOptions }).outputText;
}
