/**
 * Goal: the API reference can be built, with every type that it names and no broken link (typedoc treats warnings as errors), and
 * `docs/api.md` lists every class and function. With `KV_UPDATE_DOCS=1` the test rewrites that page.
 */
import { mkdtempSync, readFileSync, rmSync } from 'node:fs';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { run } from '@kv/harness';
import { expect, onTestFinished, test } from 'vitest';
import { checkDescribedTable, code } from '../../../../scripts/test/reference-page.mjs';
import { packageDir } from './examples.js';

/** The part of typedoc's JSON that the page uses. */
interface Reflection {
  readonly name: string;
  readonly kind: number;
  readonly flags: { readonly isStatic?: boolean; readonly isExternal?: boolean };
  readonly children?: readonly Reflection[];
}

const PAGE = '../../packages/client/docs/api';

/** Values of typedoc's `ReflectionKind`. */
const KIND = { variable: 32, function: 64, class: 128, constructor: 512, method: 2048 } as const;

/** The page lists these in this order, which keeps those of one task together. Others follow them. */
const FIRST_CLASSES =
  'Client KvError Cache Queue Worker Job Lock Held Semaphore Permit Election Leadership Barrier DoubleBarrier Service Registration Topic'.split(
    ' ',
  );

const membersOf = ({ name: owner, children = [] }: Reflection): string =>
  children
    .filter(
      ({ name, kind, flags }) =>
        kind !== KIND.constructor && flags.isExternal !== true && !name.startsWith('['),
    )
    .map(({ name, kind, flags }) =>
      code(
        `${flags.isStatic === true ? `${owner}.` : ''}${name}${kind === KIND.method ? '()' : ''}`,
      ),
    )
    .join(', ');

function checkPage(exported: readonly Reflection[]): void {
  const rank = ({ name }: Reflection): number => FIRST_CLASSES.indexOf(name) + 1 || Infinity;
  const classes = exported
    .filter(({ kind }) => kind === KIND.class)
    .sort((a, b) => Math.sign(rank(a) - rank(b)) || 0);
  const values = exported.filter(({ kind }) => kind === KIND.function || kind === KIND.variable);
  const row = (each: Reflection): string[] => [code(each.name), membersOf(each)];
  checkDescribedTable(
    PAGE,
    'functions',
    ['Name', 'Description'],
    values.map(({ name }) => [code(name)]),
  );
  checkDescribedTable(PAGE, 'classes', ['Class', 'Members', 'Description'], classes.map(row));
}

test(
  'typedoc reports no problem, and the page lists every class and function',
  { timeout: 300_000 },
  async () => {
    const folder = mkdtempSync(join(tmpdir(), 'kv-typedoc-'));
    onTestFinished(() => {
      rmSync(folder, { recursive: true, force: true });
    });
    const json = join(folder, 'api.json');
    const words = ['exec', 'typedoc', '--json', json, '--out', join(folder, 'html')];
    const { code: exitCode, stdout, stderr } = await run('pnpm', words, { cwd: packageDir });
    expect(exitCode, `${stdout}${stderr}`).toBe(0);
    expect(`${stdout}${stderr}`).not.toContain('warning');
    const project = JSON.parse(readFileSync(json, 'utf8')) as Reflection;
    checkPage(project.children?.find(({ name }) => name === 'index')?.children ?? []);
  },
);
