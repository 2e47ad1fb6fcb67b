/** The supervisor that `kvutl cluster run --background` leaves behind. Its argument is the cluster's folder. */
import { supervisePractice } from '../machines.js';

await supervisePractice(
  process.argv[2] ?? '',
  () => {
    process.send?.('listening');
  },
  (line) => process.stdout.write(`${line}\n`),
);
