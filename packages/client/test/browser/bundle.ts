/** Bundles a module for browsers into one script, with Vite's defaults and no polyfills. */
import { isBuiltin } from 'node:module';
import { dirname } from 'node:path';
import { build, type Plugin, type Rolldown } from 'vite';

const withoutNode: Plugin = {
  name: 'without-node',
  enforce: 'pre',
  resolveId(source, importer) {
    if (isBuiltin(source)) throw new Error(`${importer ?? 'the entry'} imports ${source}`);
  },
};

export interface BundleOptions {
  readonly minify: boolean;
  readonly plugins?: readonly Plugin[];
}

/** Rejects if the module reaches one of Node's, which Vite would replace by an empty one. */
export async function bundle(entry: string, options: BundleOptions): Promise<string> {
  const [{ output }] = (await build({
    configFile: false,
    root: dirname(entry),
    logLevel: 'error',
    plugins: [withoutNode, ...(options.plugins ?? [])],
    build: {
      write: false,
      minify: options.minify,
      lib: { entry, formats: ['es'] },
      rolldownOptions: { output: { codeSplitting: false, minify: options.minify } },
    },
  })) as [Rolldown.RolldownOutput];
  return output[0].code;
}
