// Writes dist/sim, the released entry point of `@kv/member` and `@kv/server` whose code has moved to `@kv/simulator`. That package is built
// later, so a source file could not import it without a cycle.
// Usage, in the package: node ../../scripts/re-export.mjs MODULE
import { mkdirSync, rmSync, writeFileSync } from 'node:fs';
import { join } from 'node:path';

/** The exports that were released. Later exports of the simulator are not added. */
const VALUES = `Chance, damageKinds, defects, exitCodes, faultKinds, findDefect, findingIn, retryDefects, simulate, simulateRetries,
  Statistics, sumOfCounts, Violation`;
const TYPES = `Check, DamageKind, Defect, FaultKind, OpenSimulatedStore, RetryCounts, RetryDefect, RetryResult, RetrySettings, SimulatedStore,
  SimulationOptions, SimulationResult, SimulationSettings, StoreParts, ViolationKind`;
const MISSING =
  '@kv/member/sim and @kv/server/sim need the optional package @kv/simulator, which is not installed. ' +
  'Install it from the same release as @kv/member.';

const [module] = process.argv.slice(2);
const loading = (expression) => `let simulator;
try {
  simulator = ${expression};
} catch (cause) {
  if (!/^Cannot find (package|module) '@kv\\/simulator'/.test(cause.message)) throw cause;
  throw Object.assign(new Error('${MISSING}', { cause }), { code: cause.code });
}
`;
const declarations = `export { ${VALUES} } from '${module}';\nexport type { ${TYPES} } from '${module}';\n`;
const files = {
  // A static import would fail before any code could explain why.
  'index.js': `${loading(`await import('${module}')`)}export const { ${VALUES} } = simulator;\n`,
  // `require` cannot load a module that awaits.
  'index.cjs': `${loading(`require('${module}')`)}module.exports = simulator;\n`,
  'index.d.ts': declarations,
  'index.d.cts': declarations,
};

const folder = join('dist', 'sim');
rmSync(folder, { recursive: true, force: true });
mkdirSync(folder, { recursive: true });
for (const [name, text] of Object.entries(files)) writeFileSync(join(folder, name), text);
