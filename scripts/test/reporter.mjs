// A reporter for vitest. It fails a run in which a test is skipped without a reason, and collects the outcome for the summary.
import { writeFileSync } from 'node:fs';
import { join, relative } from 'node:path';
import { stripVTControlCharacters } from 'node:util';
import { slashed } from '../platforms.mjs';
import { root } from '../toolchain.mjs';
import { detailsOf, failure, summaryOf } from './summary.mjs';

/** A message shortens the values that differ, so the differing lines follow it. The frames of libraries are left out. */
function textOf(errors) {
  return errors
    .flatMap(({ stack, message, diff }) => [
      ...String(stack || message)
        .split('\n')
        .filter((line) => !/^ +at .*(node_modules|node:)/.test(line)),
      ...(stripVTControlCharacters(diff ?? '').match(/^[+-] .*/gm) ?? []),
    ])
    .join('\n');
}

export default class OutcomeReporter {
  #vitest;
  /** The runner adds up the outcomes of several vitest processes in this folder. */
  #folder = process.env['KV_OUTCOMES'];

  onInit(vitest) {
    this.#vitest = vitest;
  }

  /** Vitest prints errors only at the end of a run, which may be an hour away. */
  onTestModuleEnd(module) {
    if (this.#folder) process.stdout.write(detailsOf(this.#outcomeOf(module).failures));
  }

  onTestRunEnd(modules, unhandledErrors) {
    const outcomes = modules.map((module) => this.#outcomeOf(module));
    const failures = unhandledErrors.map((error) => failure('unhandled error', textOf([error])));
    // Vitest exits with 0 when a mistyped pattern makes it skip every test.
    if (this.#isFiltered && outcomes.every((each) => each.passed + each.failures.length === 0)) {
      failures.push(
        failure(`no test that can run here matches ${this.#vitest.getGlobalTestNamePattern()}`),
      );
    } else if (modules.length === 0 && !this.#vitest.config.passWithNoTests) {
      failures.push(failure('there is no such test file in this tier'));
    }
    outcomes.push({ passed: 0, skips: [], failures });
    if (outcomes.some((each) => each.failures.length > 0)) process.exitCode = 1;
    if (this.#folder)
      writeFileSync(join(this.#folder, `${process.pid}.json`), JSON.stringify(outcomes));
    else process.stdout.write(summaryOf(outcomes));
  }

  get #isFiltered() {
    return this.#vitest.getGlobalTestNamePattern() !== undefined;
  }

  /** @returns {import('./summary.mjs').Outcome} */
  #outcomeOf(module) {
    const path = slashed(relative(root, module.moduleId));
    const outcome = {
      path,
      seconds: Math.round(module.diagnostic().duration / 1000),
      passed: 0,
      skips: [],
      failures: [],
    };
    const fail = (name, detail) => outcome.failures.push(failure(name, detail));
    // If a file does not load or a hook throws, vitest reports its tests as skipped.
    const errors = [module, ...module.children.allSuites()].flatMap((suite) => suite.errors());
    if (errors.length > 0) fail(path, textOf(errors));
    else if (['queued', 'pending'].includes(module.state())) fail(`${path}: did not finish`);
    const explainsSkips =
      outcome.failures.length > 0 ||
      this.#isFiltered ||
      (this.#vitest.config.bail > 0 && this.#vitest.state.getCountOfFailedTests() > 0);
    const isQuick = ['quick', 'isolated'].includes(module.project.name);
    for (const test of module.children.allTests()) {
      const name = `${path}: ${test.fullName}`;
      const result = test.result();
      const reason = result.note ?? test.meta().skipReason;
      if (result.state === 'passed') outcome.passed += 1;
      else if (result.state === 'failed') fail(name, textOf(result.errors));
      else if (isQuick && reason?.endsWith(' is not available'))
        fail(`${name}: needs another program, so it belongs in a *.slow.test.ts file`);
      else if (reason !== undefined) outcome.skips.push(reason);
      else if (!explainsSkips)
        fail(`${name}: skipped without a reason; use needs() of @kv/harness, or remove an .only`);
    }
    return outcome;
  }
}
