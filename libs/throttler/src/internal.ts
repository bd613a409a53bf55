/** @internal For the tests of nest-cluster. Not public: any version may change it without a changelog entry. */
export { decide, type Answer, type Count, type Limits } from './count.js';
export { answersIn, countOf, stepOf } from './stored-count.js';
