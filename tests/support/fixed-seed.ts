// Before each test file of `npm test`: properties draw the same values in every run, so that a run fails for a change of the code
// and for nothing else. The suite `long` and the gate do without this, and find what is new.
import fc from 'fast-check';

fc.configureGlobal({ seed: 1 });
