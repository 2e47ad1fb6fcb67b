/** Goal: the further guides for operators work as printed. Method: run their shell blocks against the packed archive. */
import { describeGuides } from './suite.js';

describeGuides('operating');
