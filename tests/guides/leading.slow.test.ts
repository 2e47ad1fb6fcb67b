/** Goal: the guides that every operator needs work as printed. Method: run their shell blocks against the packed archive. */
import { describeGuides } from './suite.js';

describeGuides('leading');
