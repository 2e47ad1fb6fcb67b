/**
 * Goal: where the pinned Node does not run, the machine's Node replaces it, or the user learns what is needed. Method: a copy of the
 * scripts installs its toolchain with a stand-in for npm, whose Node fails as it does without one of its libraries.
 */
import { cpSync, mkdirSync, mkdtempSync, realpathSync, rmSync, writeFileSync } from 'node:fs';
import { tmpdir } from 'node:os';
import { delimiter, join } from 'node:path';
import { need, needs, run, type Output } from '@kv/harness';
import { afterEach, beforeEach, describe, expect, it } from 'vitest';
import { ownPlatform } from '../../../scripts/platforms.mjs';
import { root } from './workspace.js';

const NPM = `#!/bin/sh
for last; do :; done
bin=node_modules/\${last%@*}/bin
mkdir -p "$bin" node_modules/.bin
printf '#!/bin/sh\\n%s\\n' "$PINNED" >"$bin/node"
chmod +x "$bin/node"
`;
const BROKEN = 'echo libatomic.so.1 is missing >&2; exit 127';
const ON_ALPINE =
  "Object.defineProperty(process, 'platform', { value: 'linux' }); process.report.getReport = () => ({ header: {} });";
const canRun = process.platform !== 'win32' && ownPlatform()?.node !== undefined;

describe(
  'the toolchain',
  needs(need.that(canRun, 'the system has no Unix shell or no pinned Node')),
  () => {
    let clone: string;
    const nodeOfClone = (): string =>
      realpathSync(join(clone, '.toolchain/node_modules/node/bin/node'));

    beforeEach(() => {
      clone = realpathSync(mkdtempSync(join(tmpdir(), 'kv töölchain-')));
      cpSync(join(root, 'scripts'), join(clone, 'scripts'), { recursive: true });
      mkdirSync(join(clone, 'bin'));
      writeFileSync(join(clone, 'bin', 'npm'), NPM, { mode: 0o755 });
    });

    afterEach(() => {
      rmSync(clone, { recursive: true });
    });

    function ensure(version: string, PINNED: string, prelude = ''): Promise<Output> {
      const code = `${prelude}
      Object.defineProperty(process.versions, 'node', { value: '${version}' });
      (await import('./scripts/toolchain.mjs')).ensureToolchain();`;
      const PATH = [join(clone, 'bin'), process.env['PATH']].join(delimiter);
      return run(process.execPath, ['--input-type=module', '--eval', code], {
        cwd: clone,
        env: { PATH, PINNED },
      });
    }

    it('keeps a pinned Node that runs, and installs it only once', async () => {
      expect(await ensure('20.0.0', 'exit 0')).toMatchObject({ code: 0 });
      expect(nodeOfClone()).toContain(clone);
      expect(await ensure('20.0.0', BROKEN)).toMatchObject({ code: 0, stderr: '' });
    });

    it("builds on the machine's Node if the pinned one fails", async () => {
      expect((await ensure('26.0.0', BROKEN)).stderr).toContain(
        'does not run here: libatomic.so.1 is missing',
      );
      expect(nodeOfClone()).toBe(realpathSync(process.execPath));
      expect(await ensure('26.0.0', BROKEN)).toMatchObject({ code: 0, stderr: '' });
    });

    it('refuses an old Node on Alpine, and accepts a newer one afterwards', async () => {
      const refused = await ensure('24.23.0', 'exit 0', ON_ALPINE);
      expect(refused.stderr).toContain('needs Node 26 or newer');
      expect(refused.code).toBe(1);
      expect(await ensure('26.0.0', 'exit 0', ON_ALPINE)).toMatchObject({ code: 0 });
      expect(nodeOfClone()).toBe(realpathSync(process.execPath));
    });
  },
);
