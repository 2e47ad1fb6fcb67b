// Checks that every third-party package that a release contains has a licence which NOTICE names. It needs a built workspace.
import { readFileSync } from 'node:fs';
import { join } from 'node:path';
import { run } from './package/run.mjs';
import { nodeBin, pnpmScript, root, toolchainEnv } from './toolchain.mjs';

/** These licences allow redistribution under Apache-2.0 if their texts are kept. */
const ALLOWED = ['Apache-2.0', 'MIT', 'BSD-3-Clause', 'ISC', '0BSD'];

function installed() {
  const args = [pnpmScript, 'licenses', 'list', '--prod', '--json'];
  const byLicence = JSON.parse(run(nodeBin, args, { cwd: root, env: toolchainEnv() }));
  return Object.entries(byLicence).flatMap(([licence, packages]) =>
    packages.map(({ name }) => ({ name, licence })),
  );
}

/** The console's dependencies are compiled into its bundle, so they are not among the installed ones. */
function bundled() {
  const text = readFileSync(join(root, 'packages/console/dist/assets/licenses.txt'), 'utf8');
  return [...text.matchAll(/^## (\S+) - \S+(?: \((.*)\))?$/gm)].map(([, name, licence]) => ({
    name,
    licence: licence ?? 'none',
  }));
}

const notice = readFileSync(join(root, 'NOTICE'), 'utf8');
const packages = [...installed(), ...bundled()];
const problems = [
  ...packages
    .filter(({ licence }) => !ALLOWED.includes(licence))
    .map(({ name, licence }) => `${name} has the licence ${licence}, which is not allowed`),
  ...ALLOWED.filter((licence) => !notice.includes(licence)).map(
    (licence) => `NOTICE does not name the licence ${licence}`,
  ),
];
for (const problem of problems) console.error(problem);
console.log(`licences: ${packages.length} packages, ${problems.length} problems`);
process.exitCode = problems.length > 0 ? 1 : 0;
