/** The entry point of `npm run operator`. Node runs the sources as they are, so their relative imports have to lead to `.ts` files. */
import { registerHooks } from 'node:module';

registerHooks({
  resolve: (specifier, context, next) => {
    const isSource = specifier.startsWith('.') && context.parentURL?.endsWith('.ts') === true;
    return next(isSource ? specifier.replace(/\.js$/, '.ts') : specifier, context);
  },
});
const { main } = await import('./command.js');
process.exitCode = await main(process.argv.slice(2));
