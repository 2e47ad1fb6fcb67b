/** The entry point of the check under a real container runtime and kubelet. */
import '../../support/run-sources.ts';

const { main } = await import('./command.js');
await main(process.argv.slice(2));
