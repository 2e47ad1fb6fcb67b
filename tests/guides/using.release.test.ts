/** Goal: the guides about clients and their access work as printed. Method: run their shell blocks against the packed archive. */
import { describeGuides } from './suite.js';

describeGuides('using');
