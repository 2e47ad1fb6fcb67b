/** Goal: the guides that move data from another program or release work as printed. Method: run their shell blocks against the packed archive. */
import { describeGuides } from './suite.js';

describeGuides('moving');
