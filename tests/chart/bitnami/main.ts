/** The entry point of the takeovers of Bitnami's chart. */
import '../../support/run-sources.ts';

const { main } = await import('./command.js');
await main(process.argv.slice(2));
