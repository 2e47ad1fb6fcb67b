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
    // The client imports a few modules lazily. In one file they cannot go missing when the member is upgraded under an open page.
    rolldownOptions: { output: { codeSplitting: false } },
    // The bundle contains other projects' code, so their licenses ship with it.
    license: { fileName: 'assets/licenses.txt' },
  },
});
