// Builds the console into dist/index.html and dist/assets/. The member's content security policy allows no inline script or style.
import { defineConfig } from 'vite';

export default defineConfig({
  root: 'src',
  base: './',
  oxc: { jsx: { runtime: 'automatic', importSource: 'preact' } },
  build: {
    outDir: '../dist',
    emptyOutDir: true,
    modulePreload: { polyfill: false },
    reportCompressedSize: false,
    // The bundle contains other projects' code, so their licenses ship with it.
    license: { fileName: 'assets/licenses.txt' },
  },
});
