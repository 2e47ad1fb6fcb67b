// Builds the console into dist/index.html and dist/assets/. The member's content security policy allows no inline script or style.
import { defineConfig } from 'vite';

const DECODER = /packages[\\/]ctl[\\/]dist[\\/]kubernetes[\\/](?!recognize)/;

export default defineConfig({
  root: 'src',
  base: './',
  oxc: { jsx: { runtime: 'automatic', importSource: 'preact' } },
  build: {
    outDir: '../dist',
    emptyOutDir: true,
    modulePreload: { polyfill: false },
    reportCompressedSize: false,
    cssCodeSplit: false,
    // The client imports a few modules lazily. In one file they cannot go missing when the member is upgraded under an open page. Only the
    // decoder for Kubernetes is left out of that file, because it is large and most stores do not need it.
    chunkSizeWarningLimit: 700,
    rolldownOptions: {
      checks: { ineffectiveDynamicImport: false },
      output: {
        chunkFileNames: 'assets/kubernetes-[hash].js',
        codeSplitting: { groups: [{ name: 'console', test: (id) => !DECODER.test(id) }] },
      },
    },
    // The bundle contains other projects' code, so their licenses ship with it.
    license: { fileName: 'assets/licenses.txt' },
  },
});
