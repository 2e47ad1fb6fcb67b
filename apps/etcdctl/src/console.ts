/** Joins the server of `kvctl console` and the console's built files. Only that command loads this module. */
import { fileURLToPath } from 'node:url';
import type { ServeConsole } from '@kv/ctl';
import { serveConsole } from '@kv/proxy/console';

export const serve: ServeConsole = (settings) =>
  serveConsole({
    ...settings,
    findFiles: () =>
      fileURLToPath(new URL('dist', import.meta.resolve('@kv/console/package.json'))),
  });
