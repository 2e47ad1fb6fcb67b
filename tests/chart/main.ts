/** The entry point of the chart's scenarios. */
import '../support/run-sources.ts';

const { main } = await import('./command.js');
await main(process.argv.slice(2));
