// Lint by the compiler's types: strictTypeChecked everywhere, and a ban on impure globals in the packages that are pure.
import { globSync } from 'node:fs';
import { dirname } from 'node:path';
import eslint from '@eslint/js';
import tseslint from 'typescript-eslint';

// Tests are not part of what is built, so they have their own project beside each package's tsconfig.json. Each package names only
// its own project, so that linting one package loads no other.
const PROJECTS = globSync(
  [
    '{proto,bench,examples,tests,tests/harness,tests/simulator,packages/*,apps/*}/tsconfig.test.json',
    'tests/tidy/tsconfig.json',
  ],
  { cwd: import.meta.dirname },
);

const PURE_CORES = [
  'packages/wire/src/**/*.ts',
  'packages/raft/src/**/*.ts',
  'packages/lease/src/**/*.ts',
  'packages/auth/src/**/*.ts',
  'packages/watch/src/**/*.ts',
];

const PRIVATE_MEMBERS = {
  selector: "[accessibility='private']:not([kind='constructor'])",
  message: 'Write a private member as #name.',
};

const CONSTANTS = {
  selector: "Program > VariableDeclaration[kind='const'] > [id.name=/^[a-z]/][init.type='Literal']",
  message: 'Write the name of a module constant in UPPER_CASE.',
};

/** `toMatchObject` compares a RegExp as an object without properties, so it matches any string. */
const BARE_REGEXP = {
  selector:
    "CallExpression[callee.property.name='toMatchObject'] :matches(Property, ArrayExpression) > Literal[regex]",
  message: 'A RegExp inside toMatchObject checks nothing. Use expect.stringMatching.',
};

/** A run notices a skip without a reason only on a machine that skips the test. */
const BARE_SKIP = {
  selector:
    "MemberExpression:matches([property.name=/^(skipIf|runIf)$/], [object.name=/^(it|test|describe)$/][property.name='skip'])",
  message: 'Give the reason for the skip with needs() of @kv/harness.',
};

export default tseslint.config(
  {
    ignores: [
      '**/dist/**',
      '**/src/gen/**',
      '**/node_modules/**',
      '.toolchain/**',
      '**/test-results/**',
      'data/**',
      'lib/**',
      'release/**',
      '**/testdata/**',
      // The tests build clients in other languages here, possibly while the linter runs.
      'tests/clients/*/{.venv,.build,target}/**',
    ],
  },
  eslint.configs.recommended,
  {
    files: ['**/*.{ts,tsx}'],
    extends: [...tseslint.configs.strictTypeChecked],
    rules: {
      '@typescript-eslint/switch-exhaustiveness-check': [
        'error',
        { considerDefaultExhaustiveForUnions: true },
      ],
      '@typescript-eslint/consistent-type-imports': 'error',
      '@typescript-eslint/no-import-type-side-effects': 'error',
      '@typescript-eslint/restrict-template-expressions': ['error', { allowNumber: true }],
      // We annotate on purpose, and `isolatedDeclarations` requires it of exports.
      '@typescript-eslint/no-unnecessary-type-annotations': 'off',
      // A class that only brands an error or groups a resource is a class all the same.
      '@typescript-eslint/no-extraneous-class': 'off',
      '@typescript-eslint/no-unused-vars': [
        'error',
        { argsIgnorePattern: '^_', varsIgnorePattern: '^_' },
      ],
      eqeqeq: 'error',
      'no-restricted-exports': [
        'error',
        {
          restrictDefaultExports: {
            direct: true,
            named: true,
            defaultFrom: true,
            namedFrom: true,
            namespaceFrom: true,
          },
        },
      ],
    },
  },
  ...PROJECTS.map((project) => ({
    files: [`${dirname(project)}/**/*.{ts,tsx}`],
    languageOptions: { parserOptions: { project, tsconfigRootDir: import.meta.dirname } },
  })),
  {
    files: ['**/*.{ts,tsx}'],
    ignores: ['**/*.test.ts'],
    rules: { 'no-restricted-syntax': ['error', PRIVATE_MEMBERS, CONSTANTS, BARE_REGEXP] },
  },
  {
    files: ['**/*.test.ts'],
    rules: {
      'no-restricted-syntax': ['error', BARE_REGEXP, BARE_SKIP],
      // Tests cast to `never` to pass a wrong argument.
      '@typescript-eslint/no-unsafe-never': 'off',
    },
  },
  {
    files: PURE_CORES,
    ignores: ['**/*.test.ts', '**/testing/**'],
    rules: {
      'no-restricted-properties': [
        'error',
        { object: 'Date', property: 'now', message: 'Time is an argument here.' },
        { object: 'Math', property: 'random', message: 'Randomness is a port here.' },
      ],
      'no-restricted-syntax': [
        'error',
        PRIVATE_MEMBERS,
        CONSTANTS,
        { selector: "NewExpression[callee.name='Date']", message: 'Time is an argument here.' },
        { selector: 'AwaitExpression', message: 'A core runs to completion.' },
      ],
    },
  },
  {
    files: ['**/*.{js,mjs,cjs}'],
    languageOptions: {
      globals: {
        AbortController: 'readonly',
        AsyncDisposableStack: 'readonly',
        fetch: 'readonly',
        process: 'readonly',
        console: 'readonly',
        Buffer: 'readonly',
        URL: 'readonly',
        setTimeout: 'readonly',
        clearTimeout: 'readonly',
        performance: 'readonly',
      },
    },
  },
);
