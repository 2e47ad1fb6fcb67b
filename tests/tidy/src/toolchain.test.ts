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

    function ensure(
      version: string,
      purpose: string,
      PINNED: string,
      prelude = '',
    ): Promise<Output> {
      const code = `${prelude}
      Object.defineProperty(process.versions, 'node', { value: '${version}' });
      (await import('./scripts/toolchain.mjs')).ensureToolchain('${purpose}');`;
      const PATH = [join(clone, 'bin'), process.env['PATH']].join(delimiter);
      return run(process.execPath, ['--input-type=module', '--eval', code], {
        cwd: clone,
        env: { PATH, PINNED },
      });
    }

    it('keeps a pinned Node that runs, and installs it only once', async () => {
      expect(await ensure('20.0.0', 'tools', 'exit 0')).toMatchObject({ code: 0 });
      expect(nodeOfClone()).toContain(clone);
      expect(await ensure('20.0.0', 'tools', BROKEN)).toMatchObject({ code: 0, stderr: '' });
    });

    it("builds on the machine's Node if the pinned one fails, and says what the tests need", async () => {
      expect((await ensure('22.19.0', 'build', BROKEN)).stderr).toContain(
        'does not run here: libatomic.so.1 is missing',
      );
      expect(nodeOfClone()).toBe(realpathSync(process.execPath));
      expect(await ensure('22.19.0', 'build', BROKEN)).toMatchObject({ code: 0, stderr: '' });
      expect((await ensure('22.19.0', 'tools', BROKEN)).stderr).toContain(
        'needs Node 24.6 or newer',
      );
    });

    it('refuses an old Node on Alpine, and accepts a newer one afterwards', async () => {
      const refused = await ensure('22.13.1', 'build', 'exit 0', ON_ALPINE);
      expect(refused.stderr).toContain('needs Node 22 from 22.19 on');
      expect(refused.code).toBe(1);
      expect(await ensure('24.6.0', 'tools', 'exit 0', ON_ALPINE)).toMatchObject({ code: 0 });
      expect(nodeOfClone()).toBe(realpathSync(process.execPath));
    });
  },
);
